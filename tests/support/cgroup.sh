# Sourced by tests that limit the memory of a node.

# A group of our own below the one that we are in, with version 1 or 2 of the kernel's interface. Sets `group` and `limit_file`.
make_group() { # BYTES
  local path
  if path=$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup) && [[ -n $path && -d /sys/fs/cgroup/memory$path ]]; then
    group=/sys/fs/cgroup/memory$path/skiff-test-$$-$RANDOM limit_file=memory.limit_in_bytes
  elif path=$(sed -n 's/^0:://p' /proc/self/cgroup) && grep -qw memory "/sys/fs/cgroup$path/cgroup.subtree_control" 2>/dev/null; then
    group=/sys/fs/cgroup$path/skiff-test-$$-$RANDOM limit_file=memory.max
  else
    return 1
  fi
  mkdir "$group" 2>/dev/null && echo "$1" >"$group/$limit_file"
}
# Kills by the kernel for lack of memory; both versions of the interface have the line.
oom_kills() { cat "$group"/memory.oom_control "$group"/memory.events 2>/dev/null | awk '$1 == "oom_kill" { print $2 }'; }
remove_group() { rmdir "$group" 2>/dev/null; }
# For the trap of EXIT. A group can go only when it is empty, and leave() does not return after a failure.
leave_with_group() {
  local status=$? pid
  if ((BASHPID == $$)); then
    while read -r pid; do echo "$pid" >"${group%/*}/cgroup.procs" || kill -KILL "$pid"; done <"$group/cgroup.procs"
    await 10 remove_group
  fi
  (exit "$status")
  leave
}
