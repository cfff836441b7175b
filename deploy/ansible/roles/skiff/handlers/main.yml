---
# No handler restarts a node: handlers run on all hosts at once, and are forgotten when a run stops. See tasks/turn.yml.
- name: Reload systemd
  ansible.builtin.systemd:
    daemon_reload: true
