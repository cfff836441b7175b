#!/usr/bin/env bash
# After an install, an upgrade or a rollback: revokes, applies users, ACLs, quotas and topics, and finishes growing or shrinking.
# Each step waits only for what it needs, so a pod that is down holds up nothing but scaling.
. "${0%/*}/hook.sh"

await() { # WHAT COMMAND...: Helm's --timeout is the limit
  echo "Waiting until $1."
  until "${@:2}"; do sleep 1; done
}

await_wanted_brokers() { await "exactly the brokers $(pod_ids "$REPLICAS" | xargs) are up" has_wanted_brokers; }

# A broker that is down can be given replicas, too.
has_brokers_for_topics() { (($(skiff cluster list-endpoints --include-fenced-brokers --json | wc -l) >= HIGHEST_REPLICATION_FACTOR)); }
has_new_default() {
  [[ $(skiff node config "$(node_id 0)" default.replication.factor --json | json_values value) == "$REPLICATION_FACTOR" ]]
}
has_no_moves() {
  local moves
  moves=$(skiff reassign-partitions --list --json) && [[ -z $moves ]]
}

# A broker that is unregistered while drained may come back only with an empty volume. Kubernetes keeps the volume, and would give it to
# the next pod with this index.
unregister() { # ID...
  local id
  await_wanted_brokers
  drain "$@"
  for id; do
    skiff node undrain "$id"
    skiff cluster unregister --id "$id" --yes
  done
}

# The controller does the same for internal topics by itself.
replicate_topics() {
  local topics topic settings
  await "no replica moves" has_no_moves
  topics=$(skiff topic list --json | topic_factors | awk -v factor="$REPLICATION_FACTOR" '$2 < factor && $1 != "_schemas" { print $1 }')
  for topic in $topics; do
    # The balancer would skip the topic from now on, as if an operator had chosen its brokers.
    settings=$(skiff topic config --json -- "$topic" | json_values setting)
    grep -qxF balancer.enable <<<"$settings" || skiff topic config -- "$topic" balancer.enable=true
    skiff topic move --replication-factor "$REPLICATION_FACTOR" -- "$topic"
  done
  await "the new replicas are in sync" has_no_moves
}

# The votes come last: as long as one is missing, the next run of this hook resumes here.
grow_from_one_node() {
  await_wanted_brokers
  replicate_topics
  apply_min_insync_replicas
  await "the first node gives new topics $REPLICATION_FACTOR replicas" has_new_default
  replicate_topics # those that were created meanwhile
  skiff quorum add "$(node_id 1)" "$(node_id 2)"
}

prefer_nodes_listener
check_config
((${#SUPER_USERS[@]} == 0)) || echo "If logins fail below, see \"Changing security later\" in the chart's README.md."
await "the cluster responds" responds
revoke
check_file access
apply_access
voter_count=$(voters | wc -l)
((voter_count >= VOTERS)) || grow_from_one_node
await "$HIGHEST_REPLICATION_FACTOR brokers are registered" has_brokers_for_topics
check_file topics
apply_topics
surplus=$(surplus_nodes)
read -ra ids <<<"$surplus"
((${#ids[@]} == 0)) || unregister "${ids[@]}"
$is_rollback || await "the running nodes have the super users' passwords" has_current_passwords
