# Sourced after lib.sh: clusters whose nodes find each other by controller.quorum.bootstrap.servers.

config_of() { echo "$work/cluster/$1/server.properties"; }
controller_address_of() { sed -n 's/^listeners=.*CONTROLLER:\/\/\([^,]*\).*/\1/p' "$(config_of "$1")"; }
use_seeds() { # NODE SEED...: the config of NODE names these nodes by their addresses, and no voters
  local file seed list=
  file=$(config_of "$1")
  for seed in "${@:2}"; do list+=,$(controller_address_of "$seed"); done
  sed -i '/^controller.quorum.\(voters\|bootstrap.servers\)=/d' "$file"
  echo "controller.quorum.bootstrap.servers=${list#,}" >>"$file"
}
quorum() { "$skiff" quorum "$@" --bootstrap-server "$bootstrap"; }
voters_are() { shows "\"voters\":\[$1\]" quorum status --json; } # 0,1,2
has_logged() { grep -qE -- "$2" "$work/cluster/$1/log"; }        # NODE REGEX
fails_with() {                                                   # REGEX COMMAND...
  local text status=0
  text=$("${@:2}" 2>&1) || status=$?
  echo "$text"
  ((status != 0)) && grep -qE -- "$1" <<<"$text"
}
