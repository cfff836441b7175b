# shellcheck shell=bash disable=SC2154
# SCRAM passwords are in the cluster's metadata, where they outlive KAFKA_CLIENT_USERS. So a file on the volume lists the users that the
# variables have named, and a start deletes those that they no longer name. A name leaves the file only when its user is gone.

users_file() { echo "${log_dirs[0]}/users-from-variables"; }
has_scram_variables() { ((${#users[@]})) && has initial.scram.credentials; }
named_users() { printf '%s\n' "${users[@]}" "${broker[0]}"; }

note_stored_users() {
  has_scram_variables && has_own_data || return 0
  local kept=passwords
  [[ -e $(users_file) ]] || kept='users and passwords'
  note "SCRAM keeps the $kept that the cluster has stored, even if KAFKA_CLIENT_USERS or KAFKA_CLIENT_PASSWORDS has" \
    "changed. To add, change or delete one, use kafka-configs.sh"
}

record_users() { # FURTHER-USER...
  local file
  file=$(users_file)
  mkdir -p "${file%/*}" && { named_users && printf '%s\n' "$@"; } | grep . | sort -u >"$file.new" && sync "$file.new" &&
    mv -f "$file.new" "$file"
}

# The settings with which a tool logs in as brokers do. Fails on a node that is only a controller.
print_broker_login() {
  # shellcheck disable=SC2034 # for print_client_settings
  local listener address users=("${broker[0]}") passwords=("${broker[1]}")
  listener=$(words_of inter.broker.listener.name)
  listener=${listener:-$(words_of security.inter.broker.protocol)}
  listener=${listener:-PLAINTEXT}
  address=$(local_address "$listener") || return
  # A certificate has the advertised name.
  [[ $(protocol_of "$listener") != *SSL ]] || address=$(address_in "$(words_of advertised.listeners),$listener://$address" "$listener")
  echo "bootstrap.servers=$address"
  KAFKA_CLIENT_LISTENER_NAME=$listener KAFKA_CLIENT_SASL_MECHANISM=$(words_of sasl.mechanism.inter.broker.protocol) print_client_settings
}

delete_user() { # LOGIN-FILE USER
  local described
  local -x SKIFF_KEEP_ADDRESS=1
  described=$(skiff configs -c "$1" --describe --user="$2" --json) || return
  [[ $described != *'"SCRAM-SHA-'???'":'* ]] || skiff user delete -c "$1" --yes -- "$2"
}

# The cluster may need nodes that start later, so this goes on for as long as the node runs.
delete_users() { # LOGIN-FILE USER...
  local user output pause=1 left=("${@:2}") failed
  while ((${#left[@]})) && sleep "$pause" && kill -0 $$ 2>/dev/null; do
    failed=()
    for user in "${left[@]}"; do
      if output=$(delete_user "$1" "$user" 2>&1); then
        note "$user is no longer in KAFKA_CLIENT_USERS, and has no SCRAM password now"
      else
        failed+=("$user")
        note "WARNING: $user is no longer in KAFKA_CLIENT_USERS, but can still log in with SCRAM. If this repeats, run" \
          "skiff user delete as a super user, remove the name from $(users_file), and restart. The cause: $output"
      fi
    done
    left=("${failed[@]}") pause=$((pause < 256 ? pause * 2 : pause))
    record_users "${left[@]}"
  done
}

# Without any user in the variables, nobody is deleted: their owner may only have taken the passwords out of the environment.
delete_removed_users_later() { # CONFIG
  local user removed=()
  has_scram_variables || return 0
  if has_own_data && [[ -r $(users_file) ]]; then
    while read -r user; do
      [[ -z $user ]] || grep -qxFe "$user" <<<"$(named_users)" || removed+=("$user")
    done <"$(users_file)"
  fi
  record_users "${removed[@]}" || note "WARNING: $(users_file) cannot be written, so a removed user will keep its SCRAM password"
  ((${#removed[@]})) && (umask 077 && print_broker_login >"$1.login") || return 0
  (delete_users "$1.login" "${removed[@]}" >&2 &)
}
