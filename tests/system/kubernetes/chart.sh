# shellcheck shell=bash disable=SC2034
# What all tests of the chart share, with or without Kubernetes.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
chart=$root/deploy/helm/skiff
domain=default.svc.cluster.local
bootstrap=kafka-skiff.$domain:9092

tool() { "$skiff" "$@" --bootstrap-server "$bootstrap"; }
is_healthy() { shows "^healthy: $1 broker" tool health; } # BROKERS
new_key() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${@:2}"; }

refuses() { # REGEX COMMAND...: the command fails, and says so
  local text
  if text=$("${@:2}" 2>&1) || ! grep -qE -- "$1" <<<"$text"; then unexpected "$text"; fi
}

# shellcheck source=tests/system/released/lib.sh
. "$root/tests/system/released/lib.sh"
# Makes the folder `released`, with the chart of the last release.
unpack_released_chart() { mkdir released && git -C "$root" archive "$last_release:deploy/helm/skiff" | tar -x -C released; }
no_history="git does not know commit $last_release here (a shallow clone, or no clone)"

# For the tests without Kubernetes. They use the Helm of deploy/deps.sh, and the PyYAML that its yamllint has brought.
use_helm_alone() {
  local program
  for program in "$linters/conda/bin/helm" "$linters/python/bin/yamllint" jq; do
    command -v "$program" >/dev/null || skip_all "${program##*/} is not installed (deploy/deps.sh tests)"
  done
  export PATH=$linters/conda/bin:$PATH KUBECONFIG=/dev/null
  cd "$work" || exit 1
}
render() { helm template kafka "$chart" "$@"; }
render_json() { # HELM-ARGUMENT...: an object with the keys KIND/NAME
  render "$@" | "$linters/python/bin/python" -c 'import json, sys, yaml
objects = yaml.load_all(sys.stdin, getattr(yaml, "CSafeLoader", yaml.SafeLoader))
json.dump({one["kind"] + "/" + one["metadata"]["name"]: one for one in objects if one}, sys.stdout)'
}
