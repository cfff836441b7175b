---
argument_specs:
  main:
    short_description: Check the settings of a node, and install and start it if it does not run
    options: &options
      skiff_node_id:
        description: The node's id, unique in the cluster. It never changes.
        type: int
        required: true
      skiff_roles:
        description: Brokers keep records, controllers keep the metadata.
        type: list
        elements: str
        choices: [broker, controller]
      skiff_rack:
        description: The replicas of a partition are spread over racks.
        type: str
      skiff_host:
        description: The name or address under which clients and nodes reach this host. If empty, ansible_host or the inventory name.
        type: str
      skiff_listeners:
        description: The listeners of a broker. Other brokers and the playbooks use the first.
        type: list
        elements: dict
        options: &listener
          name: {description: The name of the listener., type: str, required: true}
          bind: {description: "ADDRESS:PORT, or :PORT for all addresses.", type: str, required: true}
          advertise: {description: "HOST:PORT to connect to, or auto for the address in the own network. By default skiff_host and the port of bind.", type: str}
      skiff_controller_listener:
        description: The listener of a controller.
        type: dict
        options: *listener
      skiff_http_listener:
        description: ADDRESS:PORT of /ready and /metrics. The playbooks need it.
        type: str
      skiff_registry_listener:
        description: ADDRESS:PORT of the schema registry, which brokers serve. Empty for none.
        type: str
      skiff_data_dirs:
        description: Directories that only Skiff uses, one for each disk. The first also holds the metadata.
        type: list
        elements: str
      skiff_settings:
        description: Any other lines of server.properties, by Kafka's names.
        type: dict
      skiff_memory_max:
        description: The service's MemoryMax, such as 512M, 4G or 50%. The page cache counts.
        type: str
      skiff_tls:
        description: TLS on all listeners. A running cluster takes these steps one by one, in either direction.
        type: str
        choices: [none, accept, use, required]
      skiff_tls_key:
        description: The host's private key, as PEM.
        type: str
      skiff_tls_certificate:
        description: The host's certificate and its chain, as PEM. It must name each address under which the host is reached.
        type: str
      skiff_tls_authority:
        description: The certificates that nodes trust, as PEM.
        type: str
      skiff_sasl:
        description: SASL on all listeners, with the steps of skiff_tls.
        type: str
        choices: [none, accept, use, required]
      skiff_node_password:
        description: The password of the user "node", as which nodes and playbooks log in.
        type: str
      skiff_acls:
        description: With open, what no ACL covers is allowed.
        type: str
        choices: [none, open, required]
      skiff_binary:
        description: The program to install, a file on the control machine.
        type: str
      skiff_package:
        description: A .deb on the control machine, installed instead of skiff_binary.
        type: str
      skiff_cluster_file:
        description: A file for `skiff apply` on the control machine, with topics, users, ACLs and quotas.
        type: str
      skiff_passwords:
        description: The passwords for that file, by the names that its users give as passwordFile.
        type: dict
      skiff_prune:
        description: Also delete what that file lacks.
        type: bool
      skiff_delete_records:
        description: Apply topic settings even if they delete records, as a shorter retention does.
        type: bool
      skiff_topics:
        description: Topics to create or to change. Other topics and other settings stay as they are.
        type: list
        elements: dict
        options:
          name: {description: The name of the topic., type: str, required: true}
          partitions: {description: It can only grow. By default num.partitions., type: int}
          replication_factor: {description: For a new topic; an existing one with fewer replicas is an error. By default default.replication.factor., type: int}
          settings: {description: Settings of the topic., type: dict}
      skiff_wait_seconds:
        description: The least time to wait for a node to get ready, and for all replicas to be in sync.
        type: int
      skiff_drain_throttle:
        description: Bytes a second for drain.yml, such as 50M. If empty, the default of `skiff node drain`.
        type: str
      skiff_purge_data:
        description: Whether uninstall.yml also deletes the records and the user.
        type: bool
  join:
    short_description: Add a node to a running cluster, or replace one
    options: *options
  request_restart:
    short_description: Mark a node for a rolling restart
    options: *options
  drain:
    short_description: Move all replicas off a node and remove it from the cluster
    options: *options
  uninstall:
    short_description: Remove Skiff from a host
    options: *options
