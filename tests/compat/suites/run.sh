#!/usr/bin/env bash
# Fetches the test-suite of a client, and runs it unmodified. SKIFF_SERVER=tests/compat/kafka-node.sh runs it on Apache Kafka.
#
#   run.sh franz-go|sarama|kafka-go|aiokafka|kafka-python|kafkajs [FILTER]
#
# FILTER goes to `go test -run` or `pytest -k`, or is jest's pattern for paths.
suite=${1:?name a suite}
TEST_SUFFIX=-$suite${TEST_SUFFIX-}
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
scenario=$suite
here=$root/tests/compat/suites
source_dir=$root/build/compat/suites/$suite

go_source() { # MODULE@VERSION [FOLDER]
  local dir
  dir=$(go mod download -json "$1" | sed -n 's/.*"Dir": "\(.*\)",/\1/p')
  [[ -d $dir ]] && cp -rT --no-preserve=mode "$dir" "${2:-.}"
}
git_source() { git init -q && git fetch -q --depth 1 "https://github.com/$1" "$2" && git checkout -q FETCH_HEAD; } # REPOSITORY COMMIT
python_packages() { python3 -m venv venv && venv/bin/pip install -q --no-compile pytest==9.2.0 pytest-{mock==3.17.0,timeout==2.4.0} "$@"; }

set_up() {
  case $suite in
  franz-go) go_source github.com/twmb/franz-go@v1.22.6 && go test -vet=off -c -o suite.test ./pkg/kgo ;;
  kafka-go) go_source github.com/segmentio/kafka-go@v0.4.51 && go test -mod=mod -vet=off -c -o . . ./sasl ;;
  sarama)
    go_source github.com/Shopify/toxiproxy/v2@v2.13.0 proxy && go -C proxy build -o ../toxiproxy ./cmd/server &&
      go_source github.com/IBM/sarama@v1.63.0 && go test -vet=off -c -tags functional -o suite.test
    ;;
  aiokafka)
    git_source aio-libs/aiokafka d73efc8957e2179c0c6983873253ead85ca940c1 &&
      python_packages pytest-asyncio==1.5.0 cramjam==2.16.0 &&
      mkdir tests/ssl_cert && cd tests/ssl_cert && bash ../../gen-ssl-certs.sh
    ;;
  kafka-python)
    git_source dpkp/kafka-python c1fcf73aa2f4b0b7d6426b648f6c8a96ae32d2d2 &&
      python_packages py==1.11.0 lz4==4.4.5 xxhash==4.1.0 python-snappy==0.7.3 zstandard==0.26.0
    ;;
  kafkajs) # Only what the tests need, without the linters, and in the old versions for which they were written.
    git_source tulios/kafkajs 55b0b416308b9e597a5a6b97b0a6fd6b846255dc && rm yarn.lock && npm pkg delete devDependencies &&
      npm install --ignore-scripts --no-audit --no-fund jest{,-circus}@25.1.0 jest-extended@0.11.5 execa@2.1.0 glob@7.1.6 ip@1.1.5 \
        jsonwebtoken@9.0.0 mockdate@2.0.5 semver@6.3.0 uuid@3.4.0
    ;;
  esac
}

set_up_once() (
  stamp=$(declare -f set_up | cksum)
  [[ $(cat "$source_dir/set-up" 2>/dev/null) != "$stamp" ]] || exit 0
  rm -rf "$source_dir" && mkdir -p "$source_dir" && cd "$source_dir" && set_up && echo "$stamp" >"$source_dir/set-up"
)

case $suite in
franz-go | sarama | kafka-go) needed=(go) ;;
aiokafka | kafka-python) needed=(git keytool) ;;
kafkajs) needed=(git npm) ;;
*) must "there is a suite $suite" false ;;
esac
for tool in python3 openssl ip "${needed[@]}"; do command -v "$tool" >/dev/null || skip_all "$tool is not installed"; done

# The suites have fixed ports. In a namespace of processes, too, so that nothing outlives the run.
isolated=(unshare --net --pid --fork --kill-child --mount-proc)
((EUID == 0)) || isolated+=(--map-root-user)
"${isolated[@]}" true 2>/dev/null || skip_all "this user cannot make namespaces"
set_up_once >"$work/set-up.log" 2>&1 </dev/null || skip_all "it cannot be fetched and built: $(tail -n 1 "$work/set-up.log")"

TEST_WORK=$work SKIFF_SERVER=$skiff "${isolated[@]}" python3 "$here/suites.py" "$source_dir" "${2-}" || failures=1
