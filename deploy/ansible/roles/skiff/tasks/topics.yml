---
# With --check there may be no cluster to ask yet.
- name: Create or change the topics
  ansible.builtin.command: >-
    {{ skiff_client }} topic apply --bootstrap-server {{ skiff_bootstrap }} {{ '--dry-run' if ansible_check_mode else '' }}
    {{ '--yes' if skiff_delete_records else '--keep-records' }}
    {{ lookup('ansible.builtin.template', 'topic-arguments.j2') | trim }}
  loop: "{{ skiff_topics }}"
  loop_control:
    label: "{{ skiff_topic_result.stdout | default(item.name, true) }}"
  register: skiff_topic_result
  changed_when: skiff_topic_result.stdout | length > 0
  check_mode: false
  when: not ansible_check_mode or (skiff_found.running and skiff_validation is not skipped)

- name: Apply the file of topics, users, ACLs and quotas
  when: skiff_cluster_file | length > 0 and (not ansible_check_mode or (skiff_found.running and skiff_validation is not skipped))
  check_mode: false
  block:
    - name: Make a private folder for the passwords
      ansible.builtin.tempfile: {state: directory, prefix: skiff.}
      register: skiff_password_folder
      changed_when: false

    - name: Write the passwords
      ansible.builtin.copy: {content: "{{ item.value }}", dest: "{{ skiff_password_folder.path }}/{{ item.key }}", mode: "0600"}
      loop: "{{ skiff_passwords | dict2items }}"
      changed_when: false
      no_log: true
      diff: false

    - name: Apply the file
      ansible.builtin.command:
        cmd: >-
          {{ skiff_client }} {{ 'plan' if ansible_check_mode else 'apply --yes' }} - --json {{ '--prune' if skiff_prune else '' }}
          {{ '' if ansible_check_mode or skiff_delete_records else '--keep-records' }} --bootstrap-server {{ skiff_bootstrap }}
        stdin: "{{ lookup('ansible.builtin.file', skiff_cluster_file) }}"
        chdir: "{{ skiff_password_folder.path }}"
      register: skiff_applied
      changed_when: skiff_applied.stdout | length > 0

    - name: Show the changes
      ansible.builtin.debug:
        msg: "{{ skiff_applied.stdout_lines | map('from_json') | list }}"
      when: skiff_applied.stdout | length > 0
  always:
    - name: Remove the passwords
      ansible.builtin.file: {path: "{{ skiff_password_folder.path }}", state: absent}
      changed_when: false
      when: skiff_password_folder.path is defined
