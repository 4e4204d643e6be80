---
all:
  hosts:
    localhost:
      ansible_connection: local
      ansible_python_interpreter: "{{ ansible_playbook_python }}"
  children:
    # Repair runbooks stop and start nats-server on these hosts. Each host is named after its NATS server.
    nats_servers:
      hosts:
        n1: {ansible_host: n1.example.net}
        n2: {ansible_host: n2.example.net}
        n3: {ansible_host: n3.example.net}
      vars:
        jetstream_service: nats-server
        jetstream_store_dir: /var/lib/nats
