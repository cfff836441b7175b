#!/usr/bin/env bash
# D-OWN: a new log does not enter the directory of another topic. A link gives that directory a second name, as a file system does that
# ignores case. file_systems.sh mounts such a one.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ $skiff == */skiff ]] || skip_all "the message is Skiff's"
command -v kcat >/dev/null || skip_all "kcat is not installed"

write() { seq -f "$1-%g" 100 | kcat -q -b "$bootstrap" -P -t "$1" "${@:2}"; } # TOPIC [OPTION]...
data=$work/cluster/0/data

start_cluster 1
must "topic orders" "$tools/admin" "$bootstrap" create orders 1 1
must "the first takes records" write orders
must "its directory gets the name of the second, too" ln -sT orders-0 "$data/Orders-0"
must "topic Orders" "$tools/admin" "$bootstrap" create Orders 1 1
check "the second takes none" eval '! write Orders -X message.timeout.ms=1000'
check "the log says why" await 10 shows 'Orders-0 exists already, and does not belong to this topic' node_log 0
cluster stop 0
rm "$data/Orders-0"
must "the node starts again" cluster restart 0 --wait
same "the first topic has its records" "$(seq -f orders-%g 100)" "$(timeout 20 kcat -q -b "$bootstrap" -C -e -t orders)"
check "and the second works with a directory of its own" write Orders
