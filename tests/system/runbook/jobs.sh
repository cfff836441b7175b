#!/usr/bin/env bash
# For each job of the runbook: starts a cluster with records, runs the steps of the page, and checks the result. Where clients are to notice
# nothing, a verified producer and its readers run meanwhile.
#
#   tests/system/runbook/jobs.sh [JOB]...       for example 'Add a node'
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
need curl jq kcat

# Configures COUNT nodes. The first FOUNDERS of them start, and found the cluster.
begin() { # COUNT FOUNDERS [KEY VALUE]
  local i controllers
  configure_nodes "$1"
  controllers=$(setting_of 0 controller.quorum.voters | sed 's/[0-9]*@//g')
  for ((i = 0; i < $1; i++)); do
    sed -i '/^controller.quorum.voters=/d' "$(config_of "$i")"
    set_setting "$i" controller.quorum.bootstrap.servers "$(cut -d, -f"1-$((i < $2 ? $2 : 3))" <<<"$controllers")"
    (($# == 2)) || set_setting "$i" "$3" "$4"
  done
  for ((i = 1; i < $2; i++)); do given cluster restart "$i"; done
  given cluster restart 0 --wait
}
make_broker() { sed -i 's/^process.roles=.*/process.roles=broker/; s/^\(listeners=.*\),CONTROLLER:.*/\1/' "$(config_of "$1")"; } # NODE
begin_with_fourth_broker() {
  begin 4 3
  make_broker 3
  given cluster restart 3 --wait
  stream
  expect "node 3 has replicas" '.nodes[3].replicas > 0'
  on_node 3
}
stream() {
  create_orders
  client_start "$bootstrap" stream --rate 500 --lines 500 2>"$work/client.log"
  given ask await-acks
}
lose() { given cluster kill "$1" && rm -r "$work/cluster/$1/data"; } # NODE

listed() { admin node list --json | tee /dev/stderr | jq -ne "input | $1"; } # CONDITION
expect() { await 60 listed "$2"; must "$page: $1" listed "$2"; } # NAME CONDITION on `skiff node list --json`
expect_voters() { expect "the voters are $1" "[.nodes[] | select(.voter).id] == [$1]"; } # ID,...
# Shows that the other two voters really vote.
expect_quorum_without() { # NODE
  given cluster kill "$1"
  must "$page: the quorum works without node $1" await 60 admin topic apply later --replication-factor 1
  given cluster restart "$1" --wait
}

before_page() { given cluster clean && rm -rf "$work/cluster/config"; }
after_page() {
  if [[ -n $client_pid ]]; then
    must "$page: every partition takes records" ask await-acks
    must "$page: nothing is lost, doubled or reordered" client_finish
  fi
  [[ -n $why_skipped ]] || must "$page: the first records and offsets are there" await 60 has_orders
}

page_restart_or_change_a_setting() {
  begin 3 3
  stream
  for i in 0 1 2; do
    set_setting "$i" broker.rack "rack$i"
    on_node "$i"
    step 1
    step 2
  done
  expect "the new setting holds" '[.nodes[].rack] == ["rack0", "rack1", "rack2"]'
}

page_add_a_node() {
  begin 4 3 balancer.delay.ms 1000
  stream
  make_broker 3
  on_node 3
  step 1
  step 2
  expect "the node has replicas, and no vote" '.nodes[3] | .replicas > 0 and (.voter | not)'
}

page_grow_the_quorum() {
  begin 3 1 default.replication.factor 1
  create_orders
  for i in 1 2; do on_node "$i" && step 1; done
  expect_voters 0
  FIRST=1 SECOND=2 step 2
  expect_voters 0,1,2
  expect_quorum_without 0
}

page_drain_a_node() {
  begin_with_fourth_broker
  RATE=10000000 step 1
  expect "no partition misses the node" '.nodes[3].replicas == 0 and .under_replicated_partitions == 0'
  step 2
  check "$page: the node takes replicas again" admin topic apply everywhere --replication-factor 4
}

page_remove_a_node() {
  begin_with_fourth_broker
  step 1
  step 2
  expect "the node is gone, and no partition misses it" '[.nodes[].id] == [0, 1, 2] and .under_replicated_partitions == 0'
}

page_replace_a_disk() {
  begin 3 3
  stream
  on_node 1
  step 1 "each partition has a leader"
  rm -r "$DATA" && mkdir -p "$DATA/lost+found"
  step 3
  check "$page: the node has the records again" cmp "$work"/cluster/[01]/data/orders-0/*.log
  expect_quorum_without 0
}

page_replace_a_node() {
  begin 4 3
  stream
  lose 1
  on_node 3
  step 1
  OLD=1 step 2
  expect "the new node has the replicas" '[.nodes[].id] == [0, 2, 3] and .nodes[2].replicas == .nodes[0].replicas'
  step 3
  expect_voters 0,2,3
  expect_quorum_without 0
}

page_give_up_lost_records() {
  begin 3 3
  create_orders
  lose_the_complete_replica unlucky
  expect "a partition is offline" '.offline_partitions == 1'
  on_node "$behind"
  step 1
  same "$page: the records of the remaining replica are served" "$(seq 10)" "$(consume unlucky)"
}

page_recover_a_lost_quorum() {
  begin 3 3
  create_orders
  lose 0
  lose 2
  on_node 1
  step 1
  step 2
  for i in 1 0 2; do on_node "$i" && step 3; done
  FIRST=0 SECOND=2 step 4
  expect_voters 0,1,2
  expect_quorum_without 1
}

page_back_up_and_restore() {
  export BACKUP=$work/backup
  begin 3 3
  stream
  on_node 0
  step 1
  after_page
  given cluster clean
  step 2 orders
  begin 3 3
  on_node 0
  step 3
}

page_keep_old_records_in_a_bucket() {
  local -x STORE=file://$work/bucket TOPIC=orders AGE=100ms
  mkdir "$work/bucket"
  begin 3 3 remote.log.manager.task.interval.ms 100
  stream
  for i in 0 1 2; do on_node "$i" && step 1; done
  step 2
  given await 60 shows orders:0:1000 admin get-offsets --topic orders --time earliest-local
  step 3 " 0 +1000 +1000 +999"
}

page_secure_a_cluster() {
  local new_key=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2) node
  local -x KEYSTORE=$work/node.pem TRUSTSTORE=$work/ca.crt PASSWORD=secret APP=app APP_PASSWORD=other TOPIC GROUP='*' SKIFF_COMMAND_CONFIG
  command -v openssl >/dev/null || { why_skipped="openssl is not installed"; return; }
  given "${new_key[@]}" -subj /CN=authority -keyout "$work/ca.key" -out "$TRUSTSTORE"
  given "${new_key[@]}" -subj /CN=node -CA "$TRUSTSTORE" -CAkey "$work/ca.key" -addext subjectAltName=IP:127.0.0.1 -keyout "$KEYSTORE" -out "$KEYSTORE"
  begin 3 3
  stream
  for node in 0 1 2; do on_node "$node" && step 1; done
  for node in 0 1 2; do on_node "$node" && step 2; done
  must "$page: a client without TLS has lost nothing" client_finish
  step 3 'Created user app'
  SKIFF_COMMAND_CONFIG=$work/cluster/config/skiff/profiles/runbook.properties TOPIC=secured
  client_start "$bootstrap" secured --rate 500 --lines 500 --set security.protocol=SASL_SSL --set "ssl.ca.location=$TRUSTSTORE" \
    --set sasl.mechanism=SCRAM-SHA-512 --set sasl.username=app --set sasl.password=other 2>"$work/client.log"
  given ask await-acks
  for node in 0 1 2; do on_node "$node" && step 4; done
  step 5 'User:app +allow'
  for node in 0 1 2; do on_node "$node" && step 6; done
  must "$page: nor has the application" client_finish
  matches "$page: a stranger is refused" 'requires TLS or SASL' "$(SKIFF_COMMAND_CONFIG= admin topics --list 2>&1)"
  # The checks after a page need no login.
  given cluster stop
  for node in 0 1 2; do sed -i 's/:SASL_SSL/:PLAINTEXT/g; /^authorizer/d' "$(config_of "$node")"; done
  given cluster start --wait
}

page_upgrade() {
  find_previous_release || return
  export PACKAGE=$tools/skiff OLD_PACKAGE=$released
  configure_nodes 3
  for i in 0 1 2; do install_on "$i" "$released" && set_setting "$i" initial.features transaction.version=1; done
  given cluster start --wait
  stream
  on_node 0
  step 1
  expect "two versions run" '[.nodes[].version] | unique | length == 2'
  step 2
  check "$page: the old program runs again" test "/proc/$(node_pid 0)/exe" -ef "$released"
  for i in 0 1 2; do on_node "$i" && step 1; done
  local before
  before=$(admin features describe)
  step 3 skiff.version
  check "$page: the levels have changed" test "$before" != "$(admin features describe)"
}

run_pages Jobs "$@"
