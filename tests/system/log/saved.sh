# Sourced after tests/support/lib.sh: a node that is killed with saves in the middle of its open segment.
data=$work/cluster/0/data

numbered() { seq -f '%01000g' "$1" "$2"; }
produce() { numbered "$1" "$2" | kcat -q -b "$bootstrap" -P -t saved -p 0 -X enable.idempotence=true -X batch.num.messages=10; }
has_all() { cmp <(numbered 1 "$1") <(timeout 60 kcat -q -b "$bootstrap" -C -e -t saved -p 0 -X check.crcs=true -X fetch.wait.max.ms=10); }
# All but the last 300 KB are saved.
is_saved() { # RECORDS
  grep -q "^saved 0 $1$" "$data/recovery-point-offset-checkpoint" && [[ -s $data/saved-0/saved-index ]] &&
    (($(tail -c 8 "$data"/saved-0/*.index | od -An -N4 -td4 --endian=big) > $1 - 300))
}
run_as() { # PROGRAM
  sed -i "s|^server=.*|server=$1|" "$work/cluster/cluster" && cluster restart 0 && await 120 "$probe" ready 1 "$bootstrap"
}
save_and_kill() {
  must "a topic" "$tools/admin" "$bootstrap" create saved 1 1
  must "3 MB are acknowledged" produce 1 3000
  must "and saved" await 60 is_saved 3000
  must "some more follow" produce 3001 3050
  cluster kill 0
}
