# Sourced first by tests whose nodes have small volumes: runs the test once more in a mount namespace of its own, where they are tmpfs.
if [[ -z ${TEST_VOLUMES-} ]]; then
  . "$(dirname "${BASH_SOURCE[0]}")/../../support/features.sh"
  require_features sandboxes
  flags=(--mount)
  ((EUID == 0)) || flags+=(--map-root-user)
  TEST_VOLUMES=$(mktemp -d)
  export TEST_VOLUMES
  unshare "${flags[@]}" "$0" "$@"
  status=$?
  rmdir "$TEST_VOLUMES"/* "$TEST_VOLUMES"
  exit "$status"
fi

give_volume() { # NODE SIZE: before it starts
  mkdir -p "$TEST_VOLUMES/$1" &&
    mount -t tmpfs -o size="$2" "volume$1" "$TEST_VOLUMES/$1" &&
    sed -i "s|^log.dirs=.*|log.dirs=$TEST_VOLUMES/$1/data|" "$work/cluster/$1/server.properties"
}
# To the last byte, as somebody else would who writes there.
fill_volume() { cat /dev/zero >"$TEST_VOLUMES/$1/somebody-elses" 2>/dev/null; }
# Takes a hundredth of the volume each second, until the command succeeds or the volume is full.
fill_slowly_until() { # NODE COMMAND...
  local volume=$TEST_VOLUMES/$1 kilobytes
  kilobytes=$(df -k --output=size "$volume" | tail -n 1)
  until "${@:2}"; do
    head -c "$((kilobytes / 200))K" /dev/zero >>"$volume/somebody-elses" || return
    sleep 0.5
  done
}
relieve_volume() { rm "$TEST_VOLUMES/$1/somebody-elses"; }
