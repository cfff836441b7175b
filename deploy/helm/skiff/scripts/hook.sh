# shellcheck shell=bash
# Sourced by the hooks. They go by the cluster's state, so an interrupted upgrade can be repeated.
. "${0%/*}/config.sh"
# shellcheck source=/dev/null
. /etc/skiff/chart/hook-values.sh

# The values of an older revision do not know what was revoked since, so a rollback must only take rights away. The file exists
# during an install or an upgrade. If one of those has failed and left it behind, it permits only the access that was asked for last.
if grep -qsxF "$ACCESS_CHECKSUM" /etc/skiff/upgrade/access-checksum; then is_rollback=false; else is_rollback=true; fi

# The job does not try again after this status.
refuse() { echo "$*" >&2; exit 2; }

# A node only warns of an unknown setting, and nobody reads the log of a hook that has passed.
check_config() {
  local report
  write_configs 0
  report=$(check_strictly /run/skiff/server.properties) || refuse "$report"
}

# Prints each value of that member in the JSON on stdin, a line each, and the items of a list likewise. The image has no jq. It is only
# for numbers, and for names that need no escapes.
json_values() { # MEMBER
  { grep -oE "\"$1\":(\[[^]]*\]|[^,}]*)" || true; } | cut -d: -f2- | tr -d '"[]' | tr , '\n'
}

pod_ids() { # COUNT: the node ids of the first pods
  local index
  for ((index = 0; index < $1; index++)); do node_id "$index"; done
}

# Those of the ids on stdin that have no pod in this release.
without_pod() { awk -v ids=" $(pod_ids "$REPLICAS" | xargs) " 'NF && !index(ids, " " $1 " ")' | xargs; }

# The clients' listener may change its protocol in one upgrade, so the values do not tell what a running node speaks there. The nodes'
# listener changes only in stages. If no node runs yet, or a network policy closes that port to hooks, the usual addresses stay.
prefer_nodes_listener() {
  local index servers=''
  for ((index = 0; index < VOTERS; index++)); do
    if timeout 2 bash -c ": </dev/tcp/$NAME-$index.$DOMAIN/9091" 2>/dev/null; then servers+=,$NAME-$index.$DOMAIN:9091; fi
  done
  [[ -z $servers ]] || TOOL_SERVERS=${servers#,}
}

responds() { skiff node list --json >/dev/null; }
running_brokers() { skiff cluster list-endpoints --json | json_values id | sort -n; }
has_wanted_brokers() { [[ $(running_brokers) == "$(pod_ids "$REPLICAS" | sort -n)" ]]; }

refuses_super_user() { # ADDRESS PROTOCOL USER
  local SUPER_USERS=("$3") SASL=required TLS=none file=/run/skiff/super-user.properties
  [[ $2 != *SSL ]] || TLS=required
  print_client_config >"$file"
  # The certificate for outside need not name this service or come with its authority, so the tool trusts just that certificate.
  if [[ $1 == *:9094 && $2 == *SSL ]]; then
    local certificate=/etc/skiff/external-tls/tls.crt
    [[ -e $certificate ]] || certificate=/etc/skiff/tls/tls.crt
    sed '/END CERTIFICATE/q' "$certificate" >/run/skiff/external.crt
    printf '%s\n' ssl.truststore.location=/run/skiff/external.crt ssl.endpoint.identification.algorithm= >>"$file"
  fi
  [[ $(timeout 10 skiff cluster cluster-id -b "$1" -c "$file" --json 2>&1 | json_values error) == SASL_AUTHENTICATION_FAILED ]]
}

# A node reads the super users' passwords only when it starts, and a changed secret restarts no pod.
has_current_passwords() {
  local protocols ids index user
  local -A suffixes=([BROKER]=".$DOMAIN:9091" [CLIENT]=".$DOMAIN:9092" [EXTERNAL]="-external.$DOMAIN:9094")
  protocols=$(grep '^listener\.security\.protocol\.map=' /etc/skiff/chart/shared.properties)
  [[ $protocols =~ (BROKER|CLIENT${EXTERNAL_TYPE:+|EXTERNAL}):(SASL_[A-Z]+) ]] || return 0
  local protocol=${BASH_REMATCH[2]} suffix=${suffixes[${BASH_REMATCH[1]}]}
  ids=$(running_brokers) || return
  for ((index = 0; index < REPLICAS; index++)); do
    grep -qx "$(node_id "$index")" <<<"$ids" || continue
    for user in "${SUPER_USERS[@]}"; do
      refuses_super_user "$NAME-$index$suffix" "$protocol" "$user" || continue
      echo "$NAME-$index has an old password of $user, or none. Unless the pods are restarting, run:" \
        "kubectl rollout restart -n ${DOMAIN%%.*} statefulset/$NAME" >&2
      return 1
    done
  done
}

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
  fail "replicas=$REPLICAS would leave partitions behind on the brokers $*. Remove the cause above, or give those brokers pods."
}

remove_acl() { # PRINCIPAL-OPTION OPTION...
  if $is_rollback && [[ $1 == --deny-* ]]; then return; fi
  skiff acls --remove --force "$@" || is_revoked=false
}

remove_user() { # NAME
  local described
  described=$(skiff configs --describe --user="$1" --json) || is_revoked=false
  [[ $described != *'"SCRAM-SHA-'???'":'* ]] || skiff user delete --yes -- "$1" || is_revoked=false
}

# One removal that fails does not stop the others.
revoke() {
  local is_revoked=true
  # shellcheck source=/dev/null
  . /etc/skiff/chart/removals.sh
  $is_revoked
}

# Whether a refusal is final. A node with the old image, or still without tiered storage or tables, may refuse what it accepts after its
# restart.
are_nodes_current() {
  local id ids
  [[ $(skiff node list --json | json_values version | grep -vx null | sort -u) == "$(skiff --version | cut -d ' ' -f 2)" ]] || return
  $IS_TIERED || $HAS_TABLES || return 0
  ids=$(running_brokers) || return
  for id in $ids; do
    ! $IS_TIERED || [[ $(skiff node config "$id" remote.log.storage.system.enable --json | json_values value) == true ]] || return
    ! $HAS_TABLES || [[ $(skiff node config "$id" iceberg.warehouse iceberg.catalog.uri --json | json_values value) == *://* ]] || return
  done
}

# Ends the hook if the cluster will never accept the file. Other failures are left to `skiff apply`.
check_file() { # NAME
  local report
  ! report=$(skiff plan "/etc/skiff/chart/$1.json" --json 2>&1) || return 0
  [[ $(json_values error <<<"$report") =~ ^INVALID_(CONFIG|REQUEST)$ ]] && are_nodes_current || return 0
  refuse "$(grep -v '^{' <<<"$report")"
}

apply_access() {
  local file=access
  if $is_rollback; then
    echo "A rollback creates no user, changes no password and allows nothing. To grant what this revision had, run helm upgrade."
    file=restrictions
  fi
  skiff apply "/etc/skiff/chart/$file.json"
}

# The cluster stores min.insync.replicas, so a new value in the nodes' files is not enough. One that has none raises it for each topic.
apply_min_insync_replicas() {
  local stored wanted=$MIN_INSYNC_REPLICAS
  stored=$(skiff cluster config --json | json_values setting) || return
  ((wanted > 0)) || grep -qxF min.insync.replicas <<<"$stored" || return 0
  ((wanted > 0)) || wanted=$((VOTERS > 1 ? 2 : 1))
  skiff cluster config "min.insync.replicas=$wanted"
}

apply_topics() {
  local report option=--keep-records
  ! $DELETE_RECORDS || option=--yes
  apply_min_insync_replicas || return
  report=$(skiff apply /etc/skiff/chart/topics.json "$option" 2>&1) && echo "$report" && return
  [[ $report != *'would delete'* ]] || refuse "$report. If you want that, set deleteRecords=true for this upgrade."
  echo "$report" >&2
  return 1
}
