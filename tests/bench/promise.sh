# Sourced by bench.sh: the rows of the promise "a tenth of Kafka's cost", each with what this machine takes for the same work.

# SYSTEM | METRIC | title | promise | floor, with the calls that Skiff makes | other ways, as FLOOR=title;...
promise_rows() {
  local buffered='produce-large=whole pieces of 1 MiB in a huge page;produce-ring=io_uring with a registered buffer'
  buffered+=';produce-mapped=receive into the mapped file;produce-spliced=splice;produce-direct=O_DIRECT'
  local flushed='flushed-large=pieces of 1 MiB;flushed-dsync=RWF_DSYNC;flushed-direct=O_DIRECT;flushed-direct-large=O_DIRECT and 1 MiB'
  cat <<ROWS
skiff-os|produce-rf1-cpu-s-per-gb|produce, one replica, CPU s/GB|0.25|produce|$buffered
skiff-os|replicate-rf3-cpu-s-per-gb|three replicas, \`os\`|0.9|replicate-produce|replicate-${buffered//;/;replicate-}
skiff-fsync|replicate-rf3-cpu-s-per-gb|three replicas, \`fsync\`|1.3|replicate-flushed|replicate-${flushed//;/;replicate-}
skiff-os|consume-cpu-s-per-gb|consume|0.05|consume|consume-large=pieces of 1 MiB;send=send from memory
skiff-os|8-producers-cpu-us|a small request, 8 producers, CPU µs|6|small-8|ring-8=io_uring
skiff-os|1000-producers-cpu-us|1,000 producers|an eighth of Kafka's|small-1000|ring-1000=io_uring
skiff-os|one-at-a-time-rf3-p50-us|three replicas, one at a time, p50 µs: \`os\`|60|small-trips|ring-trips=io_uring
skiff-fsync|one-at-a-time-rf3-p50-us|\`fsync\`; the floor is the disk alone|200|durable-3|durable-1=one replica on the disk
ROWS
}

print_promise() {
  local name metric title promise least ways way value others
  printf '\n%s\n%s\n' '| the promise | Skiff | Kafka | promised | floor | the floor in other ways |' '|---|--:|--:|--:|--:|---|'
  while IFS='|' read -r name metric title promise least ways; do
    others=
    while read -r way; do
      value=$(cell floor "floor-${way%%=*}")
      others+="; ${way#*=} ${value:-is not possible here}"
    done <<<"${ways//;/$'\n'}"
    echo "| $title | $(cell "$name" "$metric") | $(cell kafka "$metric") | $promise | $(cell floor "floor-$least") | ${others#; } |"
  done < <(promise_rows)
  printf '\n%s\n' 'docs/reference/benchmarks.md, "The promise", has the ways that were tried in the broker itself.'
}
