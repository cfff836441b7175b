#!/usr/bin/env bash
# Before an upgrade or a rollback: checks the new config, and empties the brokers whose pods will go. A failure stops the upgrade.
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

check_shrinking() {
  local leaving topics
  leaving=$(voters | without_pod)
  [[ -z $leaving ]] || fail "replicas=$REPLICAS would remove the controllers $leaving: keep at least 3 nodes"
  topics=$(skiff topic list --all --json | topic_factors | awk -v replicas="$REPLICAS" '$2 > replicas { print $1, "has", $2 }')
  [[ -z $topics ]] || fail "replicas=$REPLICAS is below a replication factor. Keep more nodes, or reassign these topics: $topics"
}

[[ -e $installed/replicas ]] || exit 0 # Argo CD also runs this hook before the first install
check_config
check_transition TLS ssl.transition
check_transition SASL sasl.transition

if ! surplus=$(surplus_nodes); then
  [[ $REPLICAS == 1 || $(skiff node list --json 2>&1 | json_values error) != SASL_AUTHENTICATION_FAILED ]] ||
    fail "a restarted node could not log in at the others: restore the old password, and see the chart's README.md on replacing it"
  ((REPLICAS >= $(<"$installed/replicas"))) || fail "the cluster does not respond, so it cannot shrink: repair it first"
  echo "The cluster does not respond. The upgrade goes on, because it may be the repair."
elif [[ $surplus ]]; then
  check_shrinking
  read -ra ids <<<"$surplus"
  drain "${ids[@]}"
fi
