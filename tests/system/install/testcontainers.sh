#!/usr/bin/env bash
# Unmodified testcontainers for Java and Python start the image with podman, on a host of tests/system/ansible/hosts.sh.
# Where that host cannot start containers this is skipped; image.sh runs the image's scripts in a chroot in any case.
here=$(cd "$(dirname "$0")" && pwd)
hosts=$here/../ansible/hosts.sh clients=$here/../../../build/testcontainers

fetch_clients() { # prints why they cannot be had
  . "$here/../../compat/java/fetch.sh"
  needs podman crun iptables /usr/lib/cni/bridge java javac mvn pip3 /usr/bin/python3
  fetch "$here/testcontainers" "$clients"
  cmp -s {"$here/testcontainers","$clients"}/requirements.txt ||
    pip3 --python /usr/bin/python3 install --quiet --upgrade --target "$clients/python" -r "$here/testcontainers/requirements.txt" >&2 ||
    { echo "pip could not fetch testcontainers"; return 1; }
  cp "$here"/testcontainers/* "$clients"
}

if [[ -z ${HOSTS:-} ]]; then
  reason=$(fetch_clients) || { echo "1..0 # SKIP testcontainers: $reason"; exit 0; }
  # crun needs version 2 of control groups. podman's bridge needs the settings of the host's own network in /proc/sys/net.
  SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_NSPAWN_API_VFS_WRITABLE=network exec "$hosts" run 1 "$0"
fi
. "$here/lib.sh"

# The host boots again with the right to make a bridge in its network. This /run is the private one of hosts.sh.
"$hosts" crash 1
install -D -m 644 <(printf '[Exec]\nCapability=CAP_NET_ADMIN\n') /run/systemd/nspawn/host1.nspawn
must "the host boots" "$hosts" boot 1
# The host is a container itself: podman must do without overlays, keyrings, control groups and higher limits.
host 'cat >/etc/containers/storage.conf' <<END
[storage]
driver = "vfs"
runroot = "/run/containers/storage"
graphroot = "/root/storage"
END
host 'cat >/etc/containers/containers.conf' <<END
[containers]
keyring = false
cgroups = "disabled"
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
log_driver = "k8s-file"
[network]
network_backend = "cni"
END
# Whether containers start at all is asked with the base layer alone, so that a fault of Skiff's layer is no reason to skip.
image=$(built "skiff-*-image-$arch.tar")
if ! reason=$(tar -xOf "$image" base.tar | host 'podman import -q - base && podman run --rm --pull=never -p 9092 base /bin/true' 2>&1); then
  skip "Java and Python" "the host cannot start containers: ${reason##*$'\n'}"
  exit
fi
host "install -D /dev/stdin build/dist/${image##*/}" <"$image"

must "the manual's commands load and start it" host "set -e; docker() { podman \"\$@\"; }; $(page_block docs/operate/containers.md 'docker load')"
must "podman serves its API" host 'podman tag skiff skiff:7.6.0 && systemctl start podman.socket'
must "the node has started" await 60 host 'podman logs skiff 2>&1 | grep "Kafka Server started"'
check "it takes records" produce localhost:9092 host
same "it stops in order" 0 "$(host 'podman stop -t 60 skiff >/dev/null; podman wait skiff')"
host 'podman start skiff' >/dev/null
check "and has them after a restart" await 60 has_records localhost:9092 host

tar -C "$clients" -c . | host 'tar -x --one-top-level=clients'
# The libraries must not take the host for a container beside the engine, nor pull their own images (Ryuk, the start-up checks).
variables='DOCKER_HOST=unix:///run/podman/podman.sock TESTCONTAINERS_HOST_OVERRIDE=localhost TESTCONTAINERS_CONNECTION_MODE=docker_host'
variables+=' TESTCONTAINERS_RYUK_DISABLED=true TESTCONTAINERS_CHECKS_DISABLE=true'
host "$variables PYTHONPATH=clients/python python3 clients/round_trip.py" || not_ok "Python ends well"
variables+=" PATH=$(dirname "$(realpath "$(command -v java)")"):\$PATH" # the host's default may be an older Java
host "$variables java -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp 'clients/libs/*' clients/RoundTrip.java" ||
  not_ok "Java ends well"
