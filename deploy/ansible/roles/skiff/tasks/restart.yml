---
- name: Start the node anew
  block:
    - name: Restart the service
      ansible.builtin.systemd: {name: skiff, state: restarted, enabled: true}

    - name: Remove the marks
      ansible.builtin.command: rm -f {{ skiff_marks.changing }} {{ skiff_marks.restart }}
      changed_when: true

    - name: Wait until the node is ready
      ansible.builtin.uri:
        url: http://{{ skiff_found.http_listener if skiff_restart_only is defined else skiff_http_listener }}/ready
        use_proxy: false
      register: skiff_ready
      until: skiff_ready.status == 200
      retries: "{{ skiff_polls }}"
      delay: "{{ skiff_poll_seconds }}"
  rescue:
    - name: Read the node's log
      ansible.builtin.command: journalctl --unit skiff --lines 20 --output cat --no-pager
      register: skiff_journal
      changed_when: false

    - name: Stop at a node that did not start
      ansible.builtin.fail:
        msg: |-
          The node did not get ready. Mend the cause and run the playbook again. The end of its log:
          {{ skiff_journal.stdout }}
