# shellcheck shell=bash
# Sourced by both hooks. They go by the cluster's state, so an interrupted upgrade can be repeated.
. "${0%/*}/config.sh"
# shellcheck source=/dev/null
. /etc/skiff/chart/hook-values.sh

# A node only warns of an unknown setting, and nobody reads the log of a hook that has passed.
check_config() {
  local report
  write_configs 0
  report=$(skiff server --check-config /run/skiff/server.properties 2>&1) || fail "$report"
  ! grep -o 'there is no setting [^;]*' <<<"$report" || fail "config takes the names of broker settings: correct or remove those above"
}

# Lines of "ID ROLES STATE QUORUM ...", also for nodes that are down.
list_nodes() { skiff node list | grep -E '^ *[0-9]+ '; }

# The ids of the nodes that have no pod in this release.
surplus_nodes() { list_nodes | awk -v replicas="$REPLICAS" '$1 >= replicas { print $1 }' | xargs; }

# All at once, so that no replica moves to a broker that is about to leave. A failure undoes all drains.
drain() { # ID...
  local id pid pids=() is_drained=true
  for id; do
    skiff node drain "$id" --throttle "$DRAIN_THROTTLE" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid" || is_drained=false; done
  ! $is_drained || return 0
  for id; do skiff node undrain "$id"; done
  fail "replicas=$REPLICAS would leave partitions behind on the brokers $*. Remove the cause above, or set replicas=$((id + 1))."
}
