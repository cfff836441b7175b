---
# With --check there may be no cluster to ask yet.
- name: Create or change the topics
  ansible.builtin.command: >-
    {{ skiff_client }} topic apply --bootstrap-server {{ skiff_bootstrap }} {{ '--dry-run' if ansible_check_mode else '' }}
    {{ lookup('ansible.builtin.template', 'topic-arguments.j2') | trim }}
  loop: "{{ skiff_topics }}"
  loop_control:
    label: "{{ skiff_topic_result.stdout | default(item.name, true) }}"
  register: skiff_topic_result
  changed_when: skiff_topic_result.stdout | length > 0
  check_mode: false
  when: not ansible_check_mode or (skiff_found.running and skiff_validation is not skipped)
