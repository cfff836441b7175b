#!/usr/bin/env bash
# 200 producers with acks=all against a node that may have 64 MB of memory (a cgroup): with small batches and with large ones nobody waits
# for ever, no error, and the node lives. BUDGET_ROUNDS=N: N times as much.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/system/net/crowd.sh"
. "$root/tests/support/cgroup.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "64 MB are too few for a JVM"
limit=$((64 << 20)) rounds=${BUDGET_ROUNDS:-1}

peak_kb() { awk '$1 == "VmHWM:" { print $2 }' "/proc/$1/status"; }

require_features memory-cgroups
must "a memory cgroup is made" make_group "$limit"
cat >"$work/server" <<END
#!/usr/bin/env bash
echo \$\$ >$group/cgroup.procs
exec $skiff "\$@"
END
chmod +x "$work/server"
skiff=$work/server
trap leave_with_group EXIT

start_cluster 1
check "without a setting, requests get an eighth of the limit" shows 'may have 64 MB of memory .*: queued.max.request.bytes is 8388608' node_log 0
address=$(address_of 0)
pid=$(node_pid 0)
same "the node is in the group" "$pid" "$(cat "$group/cgroup.procs")"
must "a topic" "$tools/admin" "$bootstrap" create hostile 1 1

# The last crowd has left requests behind. Until they are flushed, the node refuses further ones of that user.
has_flushed_all() { [[ $(told errors "$("$tools/hostile" "$address" produce 1 --bytes 1000 --answers 1 --seconds 80 | tail -n 1)") == 0 ]]; }
produce() { # NAME BYTES ANSWERS
  await 80 has_flushed_all
  crowd=$("$tools/hostile" "$address" produce 200 --bytes "$2" --answers "$3" --seconds 80 | tail -n 1)
  echo "# $1: $crowd; peak $(peak_kb "$pid") KB"
  same "$1: no error" 0 "$(told errors "$crowd")"
  at_least "$1: answers to each of them" "$3" "$(told least "$crowd")"
}
produce "200 producers, batches of 1 KB" 1000 $((10 * rounds))
produce "200 producers, batches of 15 KB" 15000 $((5 * rounds))
produce "200 producers, batches of 900 KB" 900000 "$rounds"
# On a busy machine one turn of the loop finds a whole request on every connection.
stutter() { while [[ ! -e $work/enough ]] && kill -STOP "$pid"; do sleep 0.3; kill -CONT "$pid"; sleep 0.05; done; }
stutter &
background+=($!)
produce "the same for a node that seldom runs" 900000 2
touch "$work/enough" && wait "${background[-1]}"
same "the kernel killed nobody for lack of memory" 0 "$(oom_kills)"
check "a client can still connect" "$probe" ready 1 "$address"
must "the node ends" cluster stop 0
check "the group is empty" await 10 remove_group
