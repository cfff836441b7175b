# Stands in front of each step of the runbook. A node of a local cluster has no service manager and no package manager, so these functions
# play their part for node $NODE. They refuse every other use.
not_played() { echo "tests/system/runbook/host.sh does not know: $*" >&2; exit 1; }
node_pid() { local-cluster.sh status --json | jq ".[$NODE].pid // 0"; }

# A person would answer the prompt.
skiff() {
  case "$1 $2" in
    "topic empty" | "topic elect" | "txn abort" | "group reset" | "cluster upgrade") command skiff "$@" --yes ;;
    "topic config" | "cluster config" | "node remove" | "node replace" | "link delete" | "link resync") command skiff "$@" --yes ;;
    *) command skiff "$@" ;;
  esac
}

systemctl() {
  case $* in
    "start skiff") (($(node_pid) > 0)) || local-cluster.sh restart "$NODE" ;;
    "restart skiff") local-cluster.sh restart "$NODE" ;;
    "stop skiff" | "disable --now skiff") local-cluster.sh stop "$NODE" ;;
    "enable --now skiff") systemctl start skiff ;;
    "show --property MainPID --value skiff") node_pid ;;
    *) not_played systemctl "$@" ;;
  esac
}

journalctl() {
  [[ $* == "-u skiff --since -1d" ]] || not_played journalctl "$@"
  local-cluster.sh logs "$NODE"
}

runuser() {
  [[ $* == "-u skiff -- "* ]] || not_played runuser "$@"
  "${@:4}"
}

# The package is a program here (installed.sh). The real one restarts a running node, too.
dpkg() {
  [[ $1 == -i && -x $2 ]] || not_played dpkg "$@"
  ln -sf "$2" "$SKIFF_CLUSTER_DIR/$NODE/program"
  systemctl restart skiff
}
