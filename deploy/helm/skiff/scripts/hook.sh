# shellcheck shell=bash
# Sourced by both hooks. They go by the cluster's state, so an interrupted upgrade can be repeated.
. "${0%/*}/config.sh"
# shellcheck source=/dev/null
. /etc/skiff/chart/hook-values.sh

# A node only warns of an unknown setting, and nobody reads the log of a hook that has passed.
check_config() {
  local report strict=(--strict) status=0
  write_configs 0
  skiff server --check-config /run/skiff/server.properties --strict &>/dev/null || status=$?
  ((status != 2)) || strict=() # an older image does not have the option
  report=$(skiff server --check-config /run/skiff/server.properties "${strict[@]}" 2>&1) || fail "$report"
}

# Prints each value of that member in the JSON on stdin, a line each, and the items of a list likewise. The image has no jq. It is only
# for numbers, and for names that need no escapes.
json_values() { # MEMBER
  { grep -oE "\"$1\":(\[[^]]*\]|[^,}]*)" || true; } | cut -d: -f2- | tr -d '"[]' | tr , '\n'
}

# Those of the ids on stdin that have no pod in this release.
without_pod() { awk -v replicas="$REPLICAS" '$1 >= replicas' | xargs; }

# Also nodes that are down.
surplus_nodes() { skiff node list --json | json_values id | without_pod; }

voters() { skiff quorum status --json | json_values voters; }

# Turns the JSON of `skiff topic list` into lines of "TOPIC REPLICATION-FACTOR".
topic_factors() { json_values '(topic|replication_factor)' | paste -d ' ' - -; }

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
