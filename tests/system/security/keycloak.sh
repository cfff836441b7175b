#!/usr/bin/env bash
# OAUTHBEARER, and the console's OpenID Connect in Chromium, with a real Keycloak from Maven. It runs in a network of its own, and with an
# empty /run, where it would look for D-Bus.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
version=26.7.3
archive=$root/build/keycloak/keycloak-quarkus-dist-$version.tar.gz
apart=(unshare --map-root-user --net --mount sh -c 'ip link set lo up && mount -t tmpfs none /run && exec "$@"' sh)

for needed in java mvn; do command -v "$needed" >/dev/null || skip_all "$needed is not installed"; done
reason=$("${apart[@]}" true 2>&1) || skip_all "no namespaces can be made here: $reason"
[[ -e $archive ]] || (cd "$work" && mvn -q -B dependency:copy "-Dartifact=org.keycloak:keycloak-quarkus-dist:$version:tar.gz" \
  "-DoutputDirectory=${archive%/*}") || skip_all "Maven could not fetch Keycloak $version"
mkdir "$work/keycloak"
must "Keycloak is unpacked" tar -xzf "$archive" -C "$work/keycloak" --strip-components 1 --no-same-owner
PYTHONPATH=$PYTHONPATH:$root/tests/system/console "${apart[@]}" python3 -B "$root/tests/system/security/keycloak.py" "$work" "$skiff" "$skiff"
