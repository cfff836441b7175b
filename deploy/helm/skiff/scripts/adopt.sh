#!/usr/bin/env bash
# `skiff adopt` for this pod's claim. The handover files have credentials, so they travel through `kubectl exec`, and over no open port.
#   adopt.sh save   checks the claim without changing it, and prints a line: the pod's name and, on a controller, its handover file
#                   --lost ID... names the brokers whose volumes are gone
#   adopt.sh take   reads the lines of all pods, and converts the claim
. "${0%/*}/volume.sh"
umask 027
work=/run/skiff/adopt
# A converted pod can no longer save its file, but the other pods need it after an interruption.
kept_lines=/var/lib/kafka/data/skiff-handover

# Prints controller.quorum.voters if Kafka's quorum was static. Its members decide whether the files are from a majority.
static_voters() {
  local id voters=()
  while IFS=: read -r _ id; do
    # A node that is only a broker may not be in its own list.
    ((index >= VOTERS && id == $(node_id "$index"))) || voters+=("$id@$(host_of "$id"):9093")
  done < <(grep -soE '"voterId":[0-9]+' "$log_dir/__cluster_metadata-0/quorum-state")
  (IFS=, && echo "${voters[*]}")
}

host_of() { # NODE-ID
  local pod=0
  while ((pod < replicas && $(node_id "$pod") != $1)); do pod=$((pod + 1)); done
  echo "$NAME-$pod.$DOMAIN"
}

# The node's config, but with the quorum and the roles that Kafka had.
write_adoption_config() {
  local config=$work/server.properties voters
  rm -rf "$work" && mkdir "$work"
  print_server_config "$index" >"$config"
  voters=$(static_voters)
  [[ -z $voters ]] || sed -i "s/^controller.quorum.bootstrap.servers=.*/controller.quorum.voters=$voters/" "$config"
  # Only a broker writes these checkpoints.
  ((index >= VOTERS)) || compgen -G "$log_dir/*-offset-checkpoint" >/dev/null ||
    sed -i -E -e 's/^process.roles=.*/process.roles=controller/' -e 's/^((advertised.)?listeners=).*(CONTROLLER:[^,]*).*/\1\3/' \
      -e '/^(inter.broker.listener.name=|listener.name.(broker|client|external|registry)[.])/d' "$config"
}

adopt() { skiff adopt --config "$work/server.properties" "$@" >&2; }

# No hook has checked the config yet. With a misspelt retention or cleanup policy, the node would delete adopted records.
check_settings() {
  local report
  log_dir=$work/empty print_server_config 0 >"$work/checked.properties"
  report=$(check_strictly "$work/checked.properties") ||
    fail "$report"$'\n'"Uninstall the release, which keeps the claims, correct config in its values, and install it again."
}

# Bitnami's chart demands logins by default, and this one does not. The chart sets the authorizer whenever it enforces logins.
check_security() { # REPORT
  grep -qE '(ACLs|SCRAM credentials) [1-9]' "$1" || return 0
  grep -q '^authorizer\.class\.name=' "$work/server.properties" ||
    fail "Kafka has users or ACLs, but these values would let everybody in. Uninstall the release, which keeps the claims, and install" \
      "it with sasl.existingSecret, or with clientAuth of a listener. For an open cluster, put authorizer.class.name: \"\" into config."
}

check_brokers() { # REPORT LOST-ID...
  local pod missing known=("${@:2}")
  for ((pod = 0; pod < replicas; pod++)); do known+=("$(node_id "$pod")"); done
  missing=$(sed -n 's/^  brokers with replicas: //p' "$1" | tr ' ' '\n' | awk -v ids=" ${known[*]} " '!index(ids, " " $1 " ")' | xargs)
  [[ -z $missing ]] ||
    fail "these brokers have replicas, but no pod: $missing. Uninstall the release, which keeps the claims. Rename their claims, and" \
      "install it with them in replicas and nodeIds: see $manual. Only if their volumes are gone, run: adopt.sh save --lost ID..."
}

save() { # LOST-ID...
  if [[ -d $log_dir/controller || -d $log_dir/adopting-from-kafka ]]; then
    grep -E "^$POD_NAME( |$)" "$kept_lines"
    return
  fi
  check_settings
  if ((index < VOTERS)); then
    adopt --save "$work/own" 2>&1 | tee "$work/report" >&2
    check_security "$work/report"
    check_brokers "$work/report" "$@"
    echo "$POD_NAME $(base64 -w 0 "$work/own")"
  else
    adopt --dry-run
    echo "$POD_NAME"
  fi
}

take() {
  local pod
  tr -d '\r' >"$work/lines"
  for ((pod = 0; pod < replicas; pod++)); do
    grep -qE "^$NAME-$pod( |$)" "$work/lines" ||
      fail "$NAME-$pod has not passed its check, so nothing is converted: correct that, and begin again"
    ((pod >= VOTERS)) || sed -n "s/^$NAME-$pod //p" "$work/lines" | base64 -d >"$work/$pod.handover"
  done
  if is_kafkas; then
    cp "$work/lines" "$kept_lines" && sync "$kept_lines"
    adopt "$work"/*.handover
  fi
  touch /run/skiff/adopted
}

[[ $* =~ ^(save( --lost( [0-9]+)+)?|take)$ ]] || fail "usage: adopt.sh save [--lost ID...] | take"
[[ $found_dir && $ADOPT == true ]] || fail "$POD_NAME has nothing to adopt: see $manual"
echo "$POD_NAME:" >&2
write_adoption_config
"$1" "${@:3}"
rm -r "$work"
