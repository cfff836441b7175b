#!/usr/bin/env bash
# Gives each of three nodes a network namespace and an ext4 volume, and runs soak.py with this script's arguments. See README.md.
cannot_run() { # CI allows no skip, as in tests/run.py
  echo "1..0 # SKIP soak: $1"
  [[ ${CI-} != true ]]
  exit
}
if [[ -z ${CUT_OFF_INSIDE-} ]]; then
  for tool in python3 openssl curl kcat ip mkfs.ext4 weed; do command -v "$tool" >/dev/null || cannot_run "$tool is not in PATH"; done
  # All processes and mounts end with these namespaces, however the script ends.
  isolated=(unshare --net --pid --mount-proc --kill-child)
  reason=$("${isolated[@]}" true 2>&1) || cannot_run "it needs root for namespaces: $reason"
  CUT_OFF_INSIDE=1 exec "${isolated[@]}" "$0" "$@"
fi
# shellcheck source=tests/support/machines.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/machines.sh"

mkdir -p "$root/build/soak"
out=$(mktemp -d "$root/build/soak/$(date +%Y%m%d-%H%M%S)-XXXXXX") || exit 1
must "the heap's logger is built" cc -shared -fPIC -pthread -o "$out/heap-log.so" "$root/tests/system/soak/heap_log.c"
for i in 0 1 2; do
  volume=$out/node$i.volume
  must "node $i has a network namespace" add_machine "$i" infinity
  must "and a volume" mkfs.ext4 -q -m 0 "$volume.img" 1G
  reason=$(mount -o loop,X-mount.mkdir "$volume.img" "$volume" 2>&1) || cannot_run "no loop device: $reason"
done
# The environment is empty so that no node inherits a proxy or Amazon's credentials.
env -i PATH="$PATH" HOME="$out" PYTHONPATH="$PYTHONPATH" AWS_EC2_METADATA_DISABLED=true TEST_WORK="$out" SKIFF_SERVER="$skiff" \
  python3 -B -u "$root/tests/system/soak/soak.py" --tsan "$root/build/tsan/skiff" \
  --subnet "$subnet" --namespaces "${holders[@]}" "$@" || exit 1
rm -rf "$out/store" "$out"/*.img
