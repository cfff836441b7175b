#!/usr/bin/env bash
# The Ansible commands of the manual, with the example inventory as it comes.
# shellcheck disable=SC2154,SC2317 # variables of the libraries; the page calls ssh
[[ ${HOSTS:-} ]] || exec "$(dirname "$0")/hosts.sh" run 3 "$0"
. "$(dirname "$0")/playbooks.sh"

ssh() { command ssh -F "$HOSTS/ssh" "$@"; }
export -f ssh
commands=$(page_block docs/operate/install.md inventory/example && page_block docs/operate/install.md ansible-playbook)
must "the manual's commands install a cluster" env -C "$root" HOME="$work" bash -ec "$commands" </dev/null
check "which has three healthy brokers" await 60 shows '^healthy: 3 brokers' on 1 skiff health
