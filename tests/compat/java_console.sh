#!/usr/bin/env bash
# The console, performance and dump tools beside Apache Kafka's, on the same cluster and files: stdout and exit status are equal.
# docs/reference/kafka-differences.md lists the differences.
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
act_like_kafka
. "$root/tests/compat/kafka-env.sh"
missing=$(kafka_missing)
[[ -z $missing ]] || skip_all "$missing"
export LC_ALL=C.UTF-8
serialization=org.apache.kafka.common.serialization
first=00000000000000000000

theirs() { "$root/tests/compat/kafka-tool.sh" "kafka-$1" "${@:2}"; }
ours() { "$tools/skiff" "$@"; }
without_numbers() { sed -E 's/-?[0-9]+\./N./g; s/ -?[0-9]+/ N/g; s/[0-9]/9/g'; }
without_line_ends() { tr -d '\n' && echo; }
sorted() { LC_ALL=C sort; }

# alike NAME EXPRESSION TOOL ARGUMENT...: the expression must be found, so that two failures do not pass for agreement.
# SIDE in an argument stands for "theirs" or "ours". $input is the input, and $filter is applied to both outputs.
alike() {
  local name=$1 expression=$2 side
  shift 2
  for side in theirs ours; do
    "$side" "${@//SIDE/$side}" <"${input:-/dev/null}" 2>"$work/$side.err" | "${filter:-cat}" >"$work/$side.out"
    echo "status ${PIPESTATUS[0]}" >>"$work/$side.out"
  done
  check "$name" outputs_agree "$expression"
}
outputs_agree() {
  diff -a "$work"/{theirs,ours}.out | head -n 8 && grep -aqE -- "$1" "$work/ours.out" && return
  head -n 3 "$work"/{theirs,ours}.err
  return 1
}
properties() { printf -- "--$1-property=%s\n" "${@:2}"; } # KIND KEY=VALUE...
create() { ours topics "$server" --create --topic "$1" --partitions "${2:-1}" >/dev/null; }

producing() {
  {
    printf 'a:1,b:-,c:\tkey\tvalue\twith a tab\r\n-\t键\t值\rh:x:y\t\tempty key\n-\ttombstone\t-\n-\tempty\t\n'
    seq 200 | sed 's/.*/-\tuser-&\t&/'
    printf -- '-\tno separator\n-\tnot\tsent\n'
  } >"$work/lines"
  create theirs 7 && create ours 7
  input=$work/lines alike "producer: a bad line" 'status 1' console-producer "$server" --topic SIDE --compression-codec \
    $(properties reader parse.key=true parse.headers=true null.marker=-)
  filter=sorted alike "producer: the same records at the same partitions and offsets" user-200 console-consumer "$server" --topic SIDE \
    --from-beginning --max-messages 205 $(properties formatter print.{partition,offset,headers,key}=true)
  printf 'plain\nheader\tvalue\n\n' >"$work/lines"
  input=$work/lines alike "producer: ignore.error" 'status 0' console-producer "$server" --topic loose-SIDE --sync \
    $(properties reader parse.key=true parse.headers=true ignore.error=true)
  alike "producer: and its records" header:null console-consumer "$server" --topic loose-SIDE --partition 0 --offset earliest --max-messages 3 \
    $(properties formatter print.{headers,key}=true)
}

consuming() {
  local consumer=(console-consumer "$server") type records
  filter=sorted alike "consumer: all columns, in a group" CreateTime "${consumer[@]}" --include 'the.*|none\d' --from-beginning --max-messages 205 \
    --group SIDE $(properties formatter print.{timestamp,partition,offset,delivery,headers,key}=true key.separator=/ headers.separator=+ null.literal=nil)
  alike "consumer: an offset" 'Offset:4;' "${consumer[@]}" --topic ours --partition 2 --offset 3 --max-messages 2 --enable-systest-events \
    $(properties formatter print.offset=true print.value=false 'line.separator=;')
  alike "consumer: a timeout" 'status 0' "${consumer[@]}" --topic ours --timeout-ms 200
  alike "consumer: a group and a partition" 'status 1' "${consumer[@]}" --topic ours --partition 0 --group g
  python3 -c 'import struct, sys
for x in 0.0, -1.5, 0.1, 1e7, 1234567.0, 1e-3, 1.25e-4, 1 / 3, 1e30, float("inf"):
    sys.stdout.buffer.write(struct.pack(">f2sdc", x, b"::", x, b"\n"))
sys.stdout.buffer.write(b"too::short\n")' | ours console-producer "$server" --topic numbers $(properties reader parse.key=true key.separator=::)
  consumer+=(--topic numbers --from-beginning --max-messages 11 --formatter-property print.key=true)
  alike "consumer: Integer and Long" '^0.0$' "${consumer[@]}" --key-deserializer $serialization.IntegerDeserializer --value-deserializer $serialization.LongDeserializer
  alike "consumer: Float and Double" 1.25E-4 "${consumer[@]}" --skip-message-on-error \
    --key-deserializer $serialization.FloatDeserializer --value-deserializer $serialization.DoubleDeserializer
  alike "consumer: Bytes" 'x00' "${consumer[@]}" --key-deserializer $serialization.BytesDeserializer
  ours consumer-groups "$server" --delete --group ours >/dev/null
  records=$(ours get-offsets "$server" --topic-partitions __consumer_offsets:0 | cut -d: -f3)
  for type in Offsets GroupMetadata; do
    filter=without_line_ends alike "consumer: ${type}MessageFormatter" '"value":null' console-consumer "$server" --topic __consumer_offsets \
      --partition 0 --offset earliest --max-messages "$records" --formatter org.apache.kafka.tools.consumer.${type}MessageFormatter
  done
}

measuring() {
  local producer=(producer-perf-test "$server" --topic load --throughput -1 --reporting-interval 600000) filter=without_numbers
  create load
  alike "producer-perf-test: a warmup" 'steady state' "${producer[@]}" --num-records 100 --record-size 100 --warmup-records 20
  alike "producer-perf-test: a file" 'records sent' "${producer[@]}" --num-records 100 --payload-file "$work/lines" --command-property acks=1 linger.ms=1
  alike "producer-perf-test: no payload" 'status 1' "${producer[@]}" --num-records 100
  alike "consumer-perf-test: too few records" WARNING consumer-perf-test "$server" --topic load --num-records 1000 --timeout 5000
  same "consumer-perf-test: bytes and records" "$(cut -d, -f3,5 < <(theirs consumer-perf-test "$server" --topic load --num-records 400))" \
    "$(ours consumer-perf-test "$server" --topic load --num-records 400 | cut -d, -f3,5)"
}

files() { local IFS=, && echo "--files=$*"; }
overwrite() { printf "$3" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; } # FILE POSITION BYTES
dumping() {
  local data=$work/cluster/0/data damaged=$work/damaged logs=$work/logs
  mkdir "$logs" && must "logs of every kind are written" "$tools/write-log" "$logs"
  alike "dump-log: all kinds of files" 'endTxnMarker: COMMIT' dump-log --deep-iteration "$(files "$logs"/*/*.{log,index,timeindex,snapshot})"
  alike "dump-log: data" 'key: 键' dump-log --print-data-log "$(files "$data"/{theirs,ours}-*/0* "$data/ours-0/partition.metadata")"
  alike "dump-log: parts" 'passed sanity' dump-log --print-data-log --skip-record-metadata --max-bytes 150 --index-sanity-check \
    "$(files "$data"/loose-*/*.log "$logs"/*/0*index)"
  alike "dump-log: --offsets-decoder" assignedPartitions dump-log --offsets-decoder "$(files "$data"/__consumer_offsets-0/*.log)"
  cp -r "$data/load-0" "$damaged"
  overwrite "$damaged/$first.log" 100 '\0'
  overwrite "$damaged/$first.index" 1 '\1'
  overwrite "$damaged/$first.timeindex" 1 '\1'
  overwrite "$damaged"/*.snapshot 12 '\1'
  head -c 40 "$data/load-0/$first.log" >>"$damaged/$first.log"
  alike "dump-log: damaged files" 'Found 40 invalid' dump-log --deep-iteration "$(files "$damaged"/0*)"
  cat "$data/load-0/$first.log" <(head -c 100 /dev/zero) >"$damaged/$first.log"
  alike "dump-log: zeros at the end" 'status 1' dump-log "$(files "$damaged/$first.log")"
  alike "dump-log: no such file" 'status 1' dump-log --files "$work/$first.log"
}

start_cluster 1 --set group.initial.rebalance.delay.ms=0 --set offsets.topic.num.partitions=1
server=--bootstrap-server=$bootstrap
producing
consuming
measuring
cluster stop >/dev/null
dumping
