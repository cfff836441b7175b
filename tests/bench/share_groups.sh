# Sourced by bench.sh, after transactions.sh: share groups (KIP-932). README.md explains the method.

share_partitions=10 share_backlog=150000 # records of each partition

# Each call is a new group, which reads the backlog from its beginning.
run_share_group() { # "METRIC..." MEMBERS SECONDS
  local group=workers-$((++share_groups))
  "$tools/skiff" configs --bootstrap-server "$address" --alter --group "$group" --add-config share.auto.offset.reset=earliest >/dev/null
  record_load "$1" share-rate "$address" jobs "$group" "$2" "$share_backlog" "$3" "${pids[@]}"
}

# Until the JVMs' compilers take less than a tenth of a core, or for a minute and a half.
warm_share_groups() {
  local before since began=$SECONDS
  while before=$(compiler_ticks) since=$SECONDS; do
    run_share_group - 100 $((warm_s * 2))
    ((($(compiler_ticks) - before) * 10 > (SECONDS - since) * $(getconf CLK_TCK) && SECONDS - began < 90)) || break
  done
  record share-warm-up-s $((SECONDS - began))
  record share-compilers-percent $((($(compiler_ticks) - before) * 100 / (SECONDS > since ? SECONDS - since : 1) / $(getconf CLK_TCK)))
}

measure_share_groups() {
  local members node
  choose_system "$system" 3
  settings+=(group.share.max.size=1000)
  share_groups=0
  start_nodes 3
  load first-ack "$address" first 3 "$started" >/dev/null
  "$tools/probe" --timeout-ms 60000 ready 3 "$address"
  [[ $system == kafka* ]] || wear_in 3
  load create "$address" jobs "$share_partitions" 3 >/dev/null
  load share-fill "$address" jobs "$share_backlog"
  warm_share_groups
  for members in 10 1000; do run_share_group "share-$members-per-s share-$members-cpu-us" "$members" 10; done
  for node in 0 1 2; do cluster kill "$node"; done
}
