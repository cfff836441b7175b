#!/usr/bin/env bash
# The image under real limits of memory and CPU. It runs in a chroot, because the control groups of engine.sh may have no controllers.
if [[ ${1:-} != inside ]]; then
  reason=$(unshare --net --mount true 2>&1) || { echo "1..0 # SKIP limits: needs root: $reason"; exit 0; }
  exec unshare --net "$0" inside
fi
. "$(dirname "$0")/../install/lib.sh"
. "$root/tests/support/cgroup.sh"
ip link set lo up

make_group $((4 << 30)) || skip_all "no control group for memory can be made"
cpu_group=$group
[[ -e $group/cpu.max ]] || cpu_group=/sys/fs/cgroup/cpu$(sed -nE 's/^[0-9]+:cpu(,cpuacct)?://p' /proc/self/cgroup)/${group##*/}
remove_groups() { # keeps the exit status
  local status=$?
  ((${#background[@]} == 0)) || stop_node
  rmdir "$cpu_group" "$group" 2>/dev/null
  return "$status"
}
trap 'remove_groups; leave' EXIT
[[ -d $cpu_group ]] || mkdir "$cpu_group" || skip_all "no control group for the CPU can be made"

start_limited() { # PERCENT_OF_A_CPU MIB DATA
  ((${#background[@]} == 0)) || stop_node
  echo $(($1 * 1000)) >"$(compgen -G "$cpu_group/cpu.max" || echo "$cpu_group/cpu.cfs_quota_us")"
  echo $(($2 << 20)) >"$group/$limit_file"
  : >"$work/log"
  # shellcheck disable=SC2016 # for the inner shell
  unshare --mount bash -ec 'for group in "$1" "$2"; do echo $$ >"$group/cgroup.procs"; done
    for folder in /dev /proc /sys; do mount --rbind $folder "$0$folder"; done
    exec chroot --userspec=1000:1000 "$0" env -i PATH=/bin LD_PRELOAD=/eight_cpus.so "KAFKA_LOG_DIRS=/tmp/$3" /etc/kafka/docker/run' \
    "$work/root" "$group" "$cpu_group" "$3" >>"$work/log" 2>&1 &
  background=($!)
  await 60 grep 'Kafka Server started' "$work/log" || { cat "$work/log" && exit 1; }
}
has_shards() { shows " num.shards=$1 " "$skiff" configs --bootstrap-server localhost:9092 --describe --all --broker 1; }

mkdir "$work/root"
for layer in base skiff; do tar -xOf "$(built "skiff-*-image-$arch.tar")" $layer.tar | tar -C "$work/root" -x; done
echo '127.0.0.1 localhost' >"$work/root/etc/hosts"
gcc -D_GNU_SOURCE -shared -fPIC -o "$work/root/eight_cpus.so" "$(dirname "$0")/eight_cpus.c"

start_limited 350 4096 three
check "3.5 CPUs of 8: a new directory gets 3 shards" has_shards 3
check "and records" produce localhost:9092
start_limited 100 4096 three
check "with 1 CPU it keeps them" has_shards 3
check "and the records" has_records localhost:9092
start_limited 100 4096 one
check "while a new one gets 1 shard" has_shards 1
start_limited 400 512 two
check "4 CPUs and 512 MiB: 2 shards" has_shards 2

start_limited 10 64 small
check "a tenth of a CPU and 64 MiB: the node knows its memory" grep 'may have 64 MB' "$work/log"
check "it takes 256 MB" timeout 300 "$skiff" producer-perf-test --topic big --num-records 2560 --record-size 100000 --throughput -1 \
  --producer-props bootstrap.servers=localhost:9092 acks=all
same "and returns them" 2560 "$(timeout 300 kcat -b localhost:9092 -C -t big -e -q -f '%S\n' | grep -c 100000)"
check "the kernel has throttled it" grep '^nr_throttled [1-9]' "$cpu_group/cpu.stat"
same "and killed nothing" 0 "$(oom_kills)"
check "it stops in order" stop_node
