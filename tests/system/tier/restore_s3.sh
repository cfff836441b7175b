#!/usr/bin/env bash
# restore.sh through an S3 server that fails about one request in five, for the brokers and for the restore.
# shellcheck disable=SC2154 # what restore.sh has
s3() { curl -sSf --noproxy '*' "$endpoint/-/$1"; }
disturb_s3() {
  local mode
  for mode in slow_down error reset unanswered cut; do s3 "fail?mode=$mode&rate=0.04" >/dev/null; done
  s3 "fail?mode=wrong_bytes&verbs=GET,PUT&rate=0.03" >/dev/null
}

open_store() {
  command -v curl >/dev/null || skip_all "curl is not installed"
  mkdir "$work/store"
  read -r endpoint < <(exec python3 "$root/tests/system/store/faulty_s3.py" "$work/store" --key test:secret)
  background+=("$!")
  [[ $endpoint == http://127.0.0.1:* ]] || { not_ok "the S3 server starts"; exit 1; }
  unset AWS_SESSION_TOKEN AWS_PROFILE
  export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=secret AWS_EC2_METADATA_DISABLED=true no_proxy=127.0.0.1
  url=s3://skiff/a/prefix
  store_settings=(--set "remote.log.storage.s3.endpoint=$endpoint" --set remote.log.storage.s3.region=us-east-1)
  store_options=(--s3-endpoint "$endpoint" --s3-region us-east-1)
  refuses "a wrong secret" "SignatureDoesNotMatch" env AWS_SECRET_ACCESS_KEY=wrong timeout 30 "$program" restore --verify "$url" "${store_options[@]}"
  refuses "a wrong region" "Set the region to us-east-1.*trying again" "$program" restore --verify "$url" --s3-endpoint "$endpoint" --s3-region eu-west-1 --timeout 3
  s3 "fail?mode=hang" >/dev/null
  refuses "a store that hangs" "does not answer.*--timeout" "$program" restore --verify "$url" "${store_options[@]}" --timeout 1
  s3 heal >/dev/null
  disturb_s3
}

before_the_loss() {
  admin create doomed 1 3 remote.storage.enable=true
  must "one more topic is in the store" store_lists "checked doomed" --topic doomed
  doomed=$("$program" topics --describe --topic doomed --bootstrap-server "$bootstrap" | sed -n 's/.*TopicId: \([^[:space:]]*\).*/\1/p')
  s3 "fail?mode=late&verbs=PUT&match=$doomed/topic" >/dev/null
  admin alter doomed remote.storage.enable=true retention.ms=-1
  must "the write of its new settings is held up" await_slowly shows "^hanging [1-9]" s3 counts
  admin delete doomed
  must "it is deleted meanwhile" await_slowly lacks "$doomed/" find "$work/store" -type f
}

writes_to_s3() { s3 counts | grep -E '^(PUT|DELETE) '; }
after_the_loss() {
  local before mode
  s3 heal >/dev/null
  must "then that write arrives" await 60 shows "$doomed/topic" find "$work/store" -type f
  disturb_s3
  before=$(writes_to_s3)
  check "the store is sound" from_store --verify
  matches "the deleted topic is left out" "note: doomed was deleted" "$(<"$work/output")"
  same "the store was only read" "$before" "$(writes_to_s3)"
  for mode in slow_down error reset unanswered cut wrong_bytes; do check "requests have met the fault $mode" shows "^$mode [1-9]" s3 counts; done
}

. "$(dirname "${BASH_SOURCE[0]}")/restore.sh"
