---
all:
  hosts:
    localhost:
      ansible_connection: local
      ansible_python_interpreter: "{{ ansible_playbook_python }}"
  children:
    # Repairs stop and start the servers on these hosts. Each has the name of its server.
    nats_servers:
      hosts:
        n1: {ansible_host: n1.example.net}
        n2: {ansible_host: n2.example.net}
        n3: {ansible_host: n3.example.net}
      vars:
        jetstream_service: nats-server
        jetstream_store_dir: /var/lib/nats
