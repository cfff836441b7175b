# shellcheck shell=bash disable=SC2154 # what tests/support/lib.sh has
# Sourced after tests/support/lib.sh: keyed records in partition 0 of a topic at `bootstrap`, and what compaction leaves of them.
for needed in kcat python3; do command -v "$needed" >/dev/null || skip_all "$needed is not installed"; done

admin() { "$tools/admin" "$bootstrap" "$@"; }
# With these settings Skiff soon cleans a whole log, its active segment too.
eagerly=(min.cleanable.dirty.ratio=0 max.compaction.lag.ms=200)

# COUNT lines KEY:VALUE, the same for the same SEED. Low keys are frequent, and every seventh line is a tombstone.
keyed_lines() { # SEED COUNT KEYS
  awk -v seed="$1" -v count="$2" -v keys="$3" 'BEGIN { srand(seed)
    for (i = 1; i <= count; i++) printf "k%d:%s\n", rand() * rand() * keys, i % 7 ? sprintf("%d-%060d", seed, i) : "" }'
}
send_keyed() { # TOPIC [OPTION...]
  timeout 120 kcat -E -q -b "$bootstrap" -P -p 0 -Z -K: -X enable.idempotence=true -X batch.num.messages=40 -X reconnect.backoff.max.ms=200 -t "$@"
}
fill_keyed() { # TOPIC [KEYS]: three times as many records, in all codecs
  local codec seed=0 keys=${2:-1000}
  for codec in none gzip snappy lz4 zstd; do
    seed=$((seed + 1))
    keyed_lines $seed $((keys * 3 / 5)) "$keys" | send_keyed "$1" -z $codec -H codec=$codec -X batch.num.messages=$((keys / 15)) || return
  done
}

# Lines OFFSET KEY VALUE HEADERS TIME. A tombstone has the value NULL.
records_of() { # TOPIC [OPTION...]
  timeout 120 kcat -E -q -b "$bootstrap" -C -e -p 0 -Z -X check.crcs=true -X fetch.wait.max.ms=10 -X reconnect.backoff.max.ms=200 \
    -f '%o %k %s (%h) %T\n' -t "$@"
}
newest_of_keys() { tac | awk '!seen[$2]++' | tac; }
live_records() { newest_of_keys | awk '$3 != "NULL"'; }
serves() { records_of "$1" "${@:3}" | diff "$2" - | head -n 20; } # TOPIC FILE [OPTION...]
# Like await, for conditions that take some work.
await_slowly() { await 180 eval "$(printf '%q ' "$@") || ! sleep 0.3" || "$@"; }
