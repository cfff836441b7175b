---
- name: Read the nodes from the inventory
  ansible.builtin.set_fact:
    skiff_nodes: "{{ lookup('ansible.builtin.template', 'nodes.json.j2', convert_data=false) | from_json }}"
  run_once: true

- name: Check the inventory
  ansible.builtin.fail:
    msg: "{{ skiff_mistakes }}"
  when: skiff_mistakes | length > 0
  vars:
    skiff_mistakes: |-
      {% set ids = skiff_nodes | map(attribute='id') %}
      {% if ids | unique | length < ids | length or ids | min < 0 %}
      Each host needs a skiff_node_id of its own, 0 or more. The inventory has {{ ids }}.
      {% endif %}
      {% if not skiff_brokers or not skiff_controllers %}
      The inventory needs at least one broker and one controller in skiff_roles.
      {% endif %}
      {% for name in skiff_settings | intersect(skiff_reserved_settings) %}
      Take {{ name }} out of skiff_settings: the role writes it from its own variables.
      {% endfor %}
      {% for path in skiff_directories if path is not match('(/\w[\w.-]*)+$') or path is match('/(home|root)(/|$)') %}
      "{{ path }}" cannot be a data directory. Give an absolute path of letters, digits and ._- outside /home and /root, with no / at its end.
      {% endfor %}
      {% if skiff_memory_max | string is not match('([1-9]\d*[KMGT%]|[1-9]\d{7,}|infinity)$') %}
      skiff_memory_max is "{{ skiff_memory_max }}". Give a size such as 512M or 4G, a percentage, or infinity.
      {% endif %}
      {% if skiff_tls != 'none' and not (skiff_tls_key and skiff_tls_certificate and skiff_tls_authority) %}
      skiff_tls needs skiff_tls_key, skiff_tls_certificate and skiff_tls_authority.
      {% endif %}
      {% if skiff_sasl != 'none' and not skiff_node_password %}
      skiff_sasl needs skiff_node_password.
      {% endif %}
      {% if skiff_acls != 'none' and skiff_sasl != 'required' %}
      skiff_acls needs skiff_sasl: required. Without a login nobody can be told from a node.
      {% endif %}
      {% if skiff_http_listener is not match('.+:[1-9]\d*$') %}
      skiff_http_listener is "{{ skiff_http_listener }}". Give ADDRESS:PORT: the playbooks ask /ready there.
      {% endif %}
