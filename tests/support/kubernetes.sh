#!/usr/bin/env bash
# A real Kubernetes of one machine, in namespaces of its own and without a route to the outside. It needs root.
#
#   PARTS=DIR STATE=DIR IMAGE=ARCHIVE kubernetes.sh COMMAND...    starts it, runs COMMAND, and ends everything
#
# container_parts.sh fills PARTS. STATE is a new folder for volumes and logs. COMMAND finds kubectl and helm, reaches pods and services,
# and has the machine's address in $KUBE_ADDRESS. Names are cached for 30 s, as in most clusters. Resource limits are not enforced.
set -euo pipefail
: "${PARTS:?}" "${STATE:?}" "${IMAGE:?}"
if (($$ != 1)); then
  cgroup=$(findmnt -n -t cgroup2 -o TARGET | head -1)/kube-$$
  mkdir "$cgroup"
  trap 'find "$cgroup" -depth -type d -delete' EXIT
  (echo $BASHPID >"$cgroup/cgroup.procs" && exec unshare --{mount,net,pid,uts,ipc,cgroup} --fork --kill-child --mount-proc "$0" "$@")
  exit
fi
export PATH=$PARTS/kube/bin:$PARTS/deb/usr/bin:$PARTS/deb/usr/sbin:$PATH KUBECONFIG=$STATE/kubeconfig KUBECACHEDIR=$STATE/cache
unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
node=10.87.0.1 pods=10.88.0.0/24 services=10.96.0.0/24
mkdir -p "$STATE"/{log,cni,lib,pause}

await() { # SECONDS COMMAND...
  local deadline=$((SECONDS + $1))
  until "${@:2}" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || { echo "gave up waiting for: ${*:2}" >&2; return 1; }
    sleep 0.5
  done
}
start() { "$@" >"$STATE/log/$1.log" 2>&1 & }
shadow() { echo "$2" >"/run/shadow-${1//\//-}" && mount --bind "/run/shadow-${1//\//-}" "$1"; } # PATH TEXT

make_machine() {
  hostname node
  mount -t tmpfs run /run
  mount -t tmpfs log /var/log
  mount --bind "$STATE/lib" /var/lib
  mount -t sysfs sysfs /sys
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  mount --bind /dev/null /dev/kmsg
  # The kubelet wants these values for the whole machine. It sees private copies, and the machine keeps its own.
  shadow /proc/sys/vm/overcommit_memory 1
  shadow /proc/sys/vm/panic_on_oom 0
  shadow /proc/sys/kernel/panic 10
  shadow /proc/sys/kernel/panic_on_oops 1
  shadow /proc/sys/kernel/keys/root_maxkeys 1000000
  shadow /proc/sys/kernel/keys/root_maxbytes 25000000
  shadow /etc/resolv.conf "nameserver $node"
  shadow /etc/hosts "127.0.0.1 localhost"$'\n'"$node node"
  mount --make-rshared /
  printf '%s\n' "link set lo up" "link add node0 type bridge" "address add $node/32 dev node0" "link set node0 up" \
    "route add $services dev node0" | ip -batch -
  echo 1 >/proc/sys/net/ipv4/ip_forward
}

start_control_plane() {
  local token
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" >"$STATE/tokens"
  openssl genrsa -out "$STATE/accounts.key" 2048 2>/dev/null
  kubectl config set-cluster local --server="https://$node:6443" --certificate-authority="$STATE/certs/apiserver.crt" >/dev/null
  kubectl config set-credentials admin --token="$token" >/dev/null
  kubectl config set-context local --cluster=local --user=admin >/dev/null
  kubectl config use-context local >/dev/null
  start etcd --data-dir "$STATE/etcd" --unsafe-no-fsync
  start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$node --cert-dir="$STATE/certs" \
    --token-auth-file="$STATE/tokens" --authorization-mode=RBAC --service-cluster-ip-range=$services \
    --feature-gates=PodTopologyLabelsAdmission=true \
    --service-account-issuer=local --service-account-{key,signing-key}-file="$STATE/accounts.key"
  await 120 kubectl get --raw /readyz
  start kube-controller-manager --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 --flex-volume-plugin-dir=/run/flex \
    --service-account-private-key-file="$STATE/accounts.key" --root-ca-file="$STATE/certs/apiserver.crt"
  start kube-scheduler --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0
}

import_pause() { # the process that holds a pod's namespaces
  cd "$STATE/pause"
  echo 'int pause(void); int main(void) { for (;;) pause(); }' | gcc -static -Os -s -x c -o pause -
  tar -cf layer.tar pause
  printf '{"architecture":"%s","os":"linux","config":{"Cmd":["/pause"]},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$(dpkg --print-architecture)" "$(sha256sum <layer.tar | cut -d' ' -f1)" >config.json
  echo '[{"Config":"config.json","RepoTags":["localhost/pause:1"],"Layers":["layer.tar"]}]' >manifest.json
  tar -c manifest.json config.json layer.tar | ctr -n k8s.io images import - >/dev/null
}

start_runtime() {
  cat >"$STATE/cni/pods.conflist" <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods0", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "subnet": "$pods"}}]}
END
  cat >"$STATE/containerd.toml" <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_cgroup = true
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "$PARTS/deb/usr/lib/cni"
conf_dir = "$STATE/cni"
END
  start containerd --config "$STATE/containerd.toml"
  await 60 ctr version
  (import_pause)
  ctr -n k8s.io images import "$IMAGE" >/dev/null
}

start_node() {
  cat >"$STATE/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupsPerQOS: false
enforceNodeAllocatable: []
protectKernelDefaults: true
failSwapOn: false
oomScoreAdj: 0
maxOpenFiles: 0
makeIPTablesUtilChains: false
volumePluginDir: /run/flex
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
syncFrequency: 5s
clusterDomain: cluster.local
clusterDNS: [$node]
END
  start kubelet --config "$STATE/kubelet.yaml" --kubeconfig "$KUBECONFIG" --node-ip $node \
    --node-labels topology.kubernetes.io/zone=north
  printf '.:53 {\n bind %s\n kubernetes cluster.local {\n  kubeconfig %s\n  ttl 30\n }\n cache 30\n}\n' $node "$KUBECONFIG" \
    >"$STATE/Corefile"
  start coredns -conf "$STATE/Corefile"
  start kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --cluster-cidr $pods --oom-score-adj 0 --conntrack-max-per-core 0 \
    --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
  await 120 kubectl wait --for condition=Ready node/node --timeout 1s
  await 60 kubectl get serviceaccount default
}

print_volume() { # NAME STORAGE-CLASS
  mkdir -p "$STATE/volumes/$1/lost+found"
  cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $1}
spec:
  storageClassName: "$2"
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  local: {path: "$STATE/volumes/$1"}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node]}]}]}}
END
}

# Nothing provisions volumes here, so there is a stock.
make_volumes() {
  for i in {1..6}; do print_volume "plain-$i" "" && print_volume "fast-$i" fast; done | kubectl create -f - >/dev/null
}

make_machine
start_control_plane
start_runtime
start_node
make_volumes
kubectl label namespace default pod-security.kubernetes.io/enforce=restricted >/dev/null
KUBE_ADDRESS=$node "$@"
