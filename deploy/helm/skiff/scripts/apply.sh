#!/usr/bin/env bash
# After an install, an upgrade or a rollback: finishes shrinking or growing, and applies topics, users, ACLs and quotas.
. "${0%/*}/hook.sh"

await() { # WHAT COMMAND...: Helm's --timeout is the limit
  echo "Waiting until $1."
  until "${@:2}"; do sleep 1; done
}

has_wanted_brokers() { [[ $(skiff cluster list-endpoints --json | json_values id | sort -n) == "$(seq 0 $((REPLICAS - 1)))" ]]; }
has_new_default() { [[ $(skiff node config 0 default.replication.factor --json | json_values value) == "$REPLICATION_FACTOR" ]]; }
has_no_moves() {
  local moves
  moves=$(skiff reassign-partitions --list --json) && [[ -z $moves ]]
}

# A broker that is unregistered while drained may come back only with an empty volume. Kubernetes keeps the volume, and would give it to
# the next pod with this index.
unregister() { # ID...
  local id
  drain "$@"
  for id; do
    skiff node undrain "$id"
    skiff cluster unregister --id "$id"
  done
}

# The controller does the same for internal topics by itself.
replicate_topics() {
  local topics topic settings
  topics=$(skiff topic list --json | topic_factors | awk -v factor="$REPLICATION_FACTOR" '$2 < factor && $1 != "_schemas" { print $1 }')
  for topic in $topics; do
    # The balancer would skip the topic from now on, as if an operator had chosen its brokers.
    settings=$(skiff topic config --json -- "$topic" | json_values setting)
    grep -qxF balancer.enable <<<"$settings" || skiff topic config -- "$topic" balancer.enable=true
    skiff topic move --replication-factor "$REPLICATION_FACTOR" -- "$topic"
  done
}

# The votes come last: as long as one is missing, the next run of this hook resumes here.
grow_from_one_node() {
  await "node 0 gives new topics $REPLICATION_FACTOR replicas" has_new_default
  await "no replica moves" has_no_moves
  replicate_topics
  await "the new replicas are in sync" has_no_moves
  skiff quorum add 1 2
}

remove_user() { # NAME
  local described
  described=$(skiff configs --describe --user="$1" --json)
  [[ $described != *'"SCRAM-SHA-'???'":'* ]] || skiff user delete --yes -- "$1"
}

check_config
await "exactly the brokers 0 to $((REPLICAS - 1)) are up" has_wanted_brokers
surplus=$(surplus_nodes)
read -ra ids <<<"$surplus"
unregister "${ids[@]}"
voter_count=$(voters | wc -l)
((voter_count >= VOTERS)) || grow_from_one_node
# A config file's value counts only when the cluster forms.
skiff cluster config "min.insync.replicas=$MIN_INSYNC_REPLICAS"
skiff apply /etc/skiff/chart/cluster.json
# shellcheck source=/dev/null
. /etc/skiff/chart/removals.sh
