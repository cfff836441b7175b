#!/usr/bin/env bash
# Before an upgrade or a rollback: revokes, checks the new values, and empties the brokers whose pods will go. A failed check stops the
# upgrade. With --wait, Helm runs the second hook only when all pods are ready, so this one also applies what needs no new pod.
. "${0%/*}/hook.sh"
installed=/etc/skiff/installed

# Restarted nodes must still reach the others.
check_transition() { # TLS|SASL SETTING
  local old new=${!1} stages='none accept use required use accept none'
  old=$(sed -n "s/^$1=//p" "$installed/values.sh")
  [[ $REPLICAS == 1 || $old == "$new" || $stages == *"$old $new"* ]] ||
    fail "$1 cannot go from '$old' to '$new' in one upgrade. To turn it on, upgrade with $2: accept in config, then with" \
      "$2: use, then without it. To turn it off, reverse the steps."
}

# Running brokers would otherwise count as surplus, and be drained.
check_node_ids() {
  local count old
  count=$(<"$installed/replicas")
  # shellcheck source=/dev/null
  old=$(NODE_IDS=() NEXT_NODE_ID=0 && . "$installed/values.sh" && pod_ids "$count" | xargs)
  [[ $old == "$(pod_ids "$count" | xargs)" ]] || fail "a pod cannot change its node id: begin nodeIds with ${old// /, }"
}

# New topics get the nodes' defaults, so they wait for an upgrade that changes those, or the number of nodes.
can_apply_topics() {
  [[ $REPLICAS == "$(<"$installed/replicas")" ]] && cmp -s {"$installed",/etc/skiff/chart}/shared.properties &&
    (($(voters | wc -l) >= VOTERS))
}

# Chart 0.2.0 lists the super users also without SASL.
uses_password() { # USER
  grep -q '^sasl\.mechanism' "$installed/shared.properties" && [[ $(grep ^SUPER_USERS= "$installed/values.sh") == *"'$1'"* ]]
}
uses_certificate() { grep -q "keystore.location=/etc/skiff/$1$" "$installed/shared.properties"; } # FOLDER

# Helm creates a release's secrets only after this hook. What the nodes already use must be there, or a restart would break them.
# A random password stands in for one that is still to come, so the config is checked, and no running node accepts it.
allow_new_secrets() {
  local user file given=$passwords_dir files=("${TLS_FILES[@]}")
  passwords_dir=$(mktemp -d /run/skiff/passwords.XXXXXX) TLS_FILES=()
  for user in "${SUPER_USERS[@]}"; do
    if [[ -e $given/$user ]] || uses_password "$user"; then
      ln -sf "$given/$user" "$passwords_dir/$user"
    else
      echo "The password of $user is not checked, because the upgrade may create it."
      echo "$SRANDOM$SRANDOM" >"$passwords_dir/$user"
    fi
  done
  for file in "${files[@]}"; do
    if compgen -G "/etc/skiff/${file%/*}/*" >/dev/null || uses_certificate "${file%/*}"; then
      TLS_FILES+=("$file")
    else
      is_uncertified=true
    fi
  done
}

# With a misspelt retention, a restarted node would delete records. The check would stop at the certificate, so it gets no TLS.
check_setting_names() {
  local unknown
  echo "Only the names in the config are checked, because a certificate does not exist yet."
  sed -E '/^[^=]*ssl\./d; /^[^=]*security\.protocol/s/SSL/PLAINTEXT/g' /run/skiff/server.properties >/run/skiff/without-tls.properties
  unknown=$(check_strictly /run/skiff/without-tls.properties | grep 'there is no setting' || true)
  [[ -z $unknown ]] || refuse "$unknown"
}

leave_to_second_hook() { echo "The upgrade goes on. Its second hook tries that again."; }

check_shrinking() {
  local leaving topics
  leaving=$(voters | without_pod)
  [[ -z $leaving ]] || fail "replicas=$REPLICAS would remove the controllers $leaving: keep at least 3 nodes"
  topics=$(skiff topic list --all --json | topic_factors | awk -v replicas="$REPLICAS" '$2 > replicas { print $1, "has", $2 }')
  [[ -z $topics ]] || fail "replicas=$REPLICAS is below a replication factor. Keep more nodes, or reassign these topics: $topics"
}

[[ -e $installed/replicas ]] || exit 0 # Argo CD also runs this hook before the first install
prefer_nodes_listener
# The upgrade itself may create a Certificate. The tools can do without it, unless it is the one that they log in with.
is_uncertified=false
if $HAS_ISSUER && [[ $(missing_tls_file) ]]; then is_uncertified=true TLS_FILES=(); fi
if $MAY_CREATE_SECRETS; then allow_new_secrets; fi

# This comes before all checks: a mistake elsewhere in the values must not keep a user in.
print_client_config >"$SKIFF_COMMAND_CONFIG"
if grep -q . /etc/skiff/chart/removals.sh; then { responds && revoke; } || leave_to_second_hook; fi

write_configs 0
if $is_uncertified; then check_setting_names; else check_config; fi
check_transition TLS ssl.transition
check_transition SASL sasl.transition
check_node_ids

if ! surplus=$(surplus_nodes); then
  [[ $REPLICAS == 1 || $(skiff node list --json 2>&1 | json_values error) != SASL_AUTHENTICATION_FAILED ]] ||
    fail "a restarted node could not log in at the others: restore the old password, and see the chart's README.md on replacing it"
  ((REPLICAS >= $(<"$installed/replicas"))) || fail "the cluster does not respond, so it cannot shrink: repair it first"
  echo "The cluster does not respond. The upgrade goes on, because it may be the repair."
  exit
fi

[[ -z $surplus ]] || check_shrinking
check_file access
check_file topics
apply_access || leave_to_second_hook
if ! has_wanted_brokers && can_apply_topics; then apply_topics || leave_to_second_hook; fi
read -ra ids <<<"$surplus"
drain "${ids[@]}"
