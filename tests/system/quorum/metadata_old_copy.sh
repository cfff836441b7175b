#!/usr/bin/env bash
# An older copy of a controller's metadata log is put back while the leader that it had confirmed more to lives: the controller says so, gives up its
# vote, and gets a new one. Its broker goes on.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the metadata log is Skiff's"

create() { "$tools/admin" "$bootstrap" create "$1" 1 3; }
lines() { node_log "$1" | grep -cF "$2"; }
has_line() { (($(lines "$@") > 0)); }
cpu_ticks() { awk '{ print $14 + $15 }' "/proc/$(node_pid "$1")/stat"; }

start_cluster 3
find_raft_leader
old=$(((leader + 1) % 3)) third=$(((leader + 2) % 3)) directory=$work/cluster/$old/data/controller
must "a topic" create before
must "a follower stops" cluster stop "$old"
cp -r "$directory" "$work/copy"
must "it starts" cluster restart "$old" --wait
for topic in one two three; do must "topic $topic" create "$topic"; done
must "it stops again" cluster stop "$old"
rm -r "$directory" && cp -r "$work/copy" "$directory"
must "it starts with the older copy" cluster restart "$old" --wait
check "it says that metadata is lost" await 10 has_line "$old" "ERROR [raft] $directory has lost metadata"
check "its broker serves" await 20 "$probe" ready 3 "$(address_of "$old")"
before=$(cpu_ticks "$old") && sleep 2
check "nothing spins: it takes less than a quarter of a core in two seconds" test $(($(cpu_ticks "$old") - before)) -lt 50
check "it votes again" await 20 has_line "$leader" "voters: "
must "the third node is killed" cluster kill "$third"
check "changes need it, and are made" await 20 create four
same "one line was enough" 1 "$(lines "$old" "has lost metadata")"
