#!/usr/bin/env bash
# The JSON routes of three nodes (routes.py), and those of a node that is only a controller.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
command -v curl >/dev/null || skip_all "curl is not installed"
run_cases routes.py || exit 1

cluster clean
configure_roles 2 1 1
for node in 0 1; do echo admin.http.listener=127.0.0.1:0 >>"$work/cluster/$node/server.properties"; done
page() { curl -sS --noproxy '*' "http://$(http_of "$1")$2"; } # NODE PATH
must "a controller starts" cluster restart 0
check "it says that there is no broker" await 30 shows 'knows of no broker that serves' page 0 /cluster
must "a broker starts" cluster restart 1
for node in 0 1; do
  check "node $node shows both" await 30 shows '"roles":\["controller"\],"state":"up".*"roles":\["broker"\],"state":"up"' page $node /cluster
done

# As in a container whose port is published under another number: what is advertised does not lead to the broker from here.
must "the broker stops" cluster stop 1
sed -i "s|^\(advertised.listeners=[A-Z]*://\)[^,]*|\1$(http_of 0)|" "$work/cluster/1/server.properties"
echo "log.dir.reserved.bytes=$((1 << 60))" >>"$work/cluster/1/server.properties"
must "it starts with the wrong address and a full disk" cluster restart 1
check "and still finds itself" await 30 shows '"topics":\[\]' page 1 /topics
check "so do its commands" await 30 shows '"output":\[\]' page 1 /commands/group/list
check "and says that the disk is full" await 30 shows SkiffDiskFull page 1 /cluster
