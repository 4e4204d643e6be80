---
# What is asked for, and how a job gets it. The modules read a context of the `nats` command line: a file of mode 0600,
# so that no secret is ever a variable. A file that names another one has the longer name: they are made in that order.
# The controller marks every variable as unsafe, so none can be a template. The role common reads the files.
# A context sends a password beside a credentials file only if it is in the address.
# The fields of a type in use cannot change, so an injector needs a default for each field that a release lacked.
controller_credential_types:
  - name: NATS JetStream account
    description: One account whose streams are backed up and restored
    kind: cloud
    inputs:
      fields:
        - id: account
          label: Account
          type: string
          help_text: Name of the account, which also names its directory in the repository
        - id: servers
          label: Servers
          type: string
          help_text: Addresses separated by commas, as in tls://n1.example.net:4222,tls://n2.example.net:4222
        - id: credentials
          label: Credentials file
          type: string
          multiline: true
          secret: true
          help_text: The content of the .creds file; or give a password or a token; both for an auth callout
        - id: username
          label: User
          type: string
        - id: password
          label: Password
          type: string
          secret: true
        - id: token
          label: Token
          type: string
          secret: true
        - id: ca_cert
          label: Certificate authorities
          type: string
          multiline: true
          help_text: PEM; empty means those of the system
        - id: client_cert
          label: Client certificate
          type: string
          multiline: true
        - id: client_key
          label: Key of the client certificate
          type: string
          format: ssh_private_key
          multiline: true
          secret: true
        - id: domain
          label: JetStream domain
          type: string
        - id: others
          label: More accounts
          type: string
          multiline: true
          secret: true
          help_text: For runbooks about all accounts; a YAML list, each with name and connection options of the modules
        - id: sites
          label: Second site
          type: string
          multiline: true
          secret: true
          help_text: For the runbooks about sites; YAML with jetstream_site, jetstream_origin and jetstream_origin_domain
        - id: tls_first
          label: TLS handshake first
          type: boolean
      required: [account, servers]
    injectors:
      file:
        template.ca: !unsafe "{{ ca_cert | default('') }}"
        template.key: !unsafe "{{ client_key | default('') }}"
        template.cert: !unsafe "{{ client_cert | default('') }}"
        template.creds: !unsafe "{{ credentials | default('') }}"
        template.others: !unsafe "{{ others | default('') }}"
        template.sites: !unsafe "{{ sites | default('') }}"
        template.context: !unsafe |
          {% set both = credentials | default('') and username | default('') -%}
          {% set login = (username | urlencode ~ ':' ~ password | default('') | urlencode ~ '@') if both else '' -%}
          {% set url = servers.partition('://') if '://' in servers.split(',')[0] else ('', '', servers) -%}
          {"url": {{ (url[0] ~ url[1] ~ login | replace('/', '%2F') ~ url[2].lstrip()) | tojson }},
           "user": {{ ('' if both else username | default('')) | tojson }},
           "password": {{ password | default('') | tojson }},
           "token": {{ token | default('') | tojson }},
           "creds": {{ (tower.filename.creds if credentials | default('') else '') | tojson }},
           "ca": {{ (tower.filename.ca if ca_cert | default('') else '') | tojson }},
           "cert": {{ (tower.filename.cert if client_cert | default('') else '') | tojson }},
           "key": {{ (tower.filename.key if client_key | default('') else '') | tojson }},
           "jetstream_domain": {{ domain | default('') | tojson }},
           "tls_first": {{ tls_first | default(false) | tojson }}}
        template.ownaccount: !unsafe |
          {"name": {{ account | tojson }}, "context": {{ tower.filename.context | tojson }}}
      extra_vars:
        jetstream_account_files:
          account: !unsafe "{{ tower.filename.ownaccount }}"
          others: !unsafe "{{ tower.filename.others }}"
          sites: !unsafe "{{ tower.filename.sites }}"

  - name: NATS system account
    description: The system account of a cluster, to look at its servers and change its membership
    kind: cloud
    inputs:
      fields:
        - id: servers
          label: Servers
          type: string
          help_text: Addresses separated by commas
        - id: credentials
          label: Credentials file
          type: string
          multiline: true
          secret: true
          help_text: The content of the .creds file; or give a password or a token; both for an auth callout
        - id: username
          label: User
          type: string
        - id: password
          label: Password
          type: string
          secret: true
        - id: token
          label: Token
          type: string
          secret: true
        - id: ca_cert
          label: Certificate authorities
          type: string
          multiline: true
        - id: client_cert
          label: Client certificate
          type: string
          multiline: true
        - id: client_key
          label: Key of the client certificate
          type: string
          format: ssh_private_key
          multiline: true
          secret: true
        - id: tls_first
          label: TLS handshake first
          type: boolean
      required: [servers]
    injectors:
      file:
        template.ca: !unsafe "{{ ca_cert | default('') }}"
        template.key: !unsafe "{{ client_key | default('') }}"
        template.cert: !unsafe "{{ client_cert | default('') }}"
        template.creds: !unsafe "{{ credentials | default('') }}"
        template.context: !unsafe |
          {% set both = credentials | default('') and username | default('') -%}
          {% set login = (username | urlencode ~ ':' ~ password | default('') | urlencode ~ '@') if both else '' -%}
          {% set url = servers.partition('://') if '://' in servers.split(',')[0] else ('', '', servers) -%}
          {"url": {{ (url[0] ~ url[1] ~ login | replace('/', '%2F') ~ url[2].lstrip()) | tojson }},
           "user": {{ ('' if both else username | default('')) | tojson }},
           "password": {{ password | default('') | tojson }},
           "token": {{ token | default('') | tojson }},
           "creds": {{ (tower.filename.creds if credentials | default('') else '') | tojson }},
           "ca": {{ (tower.filename.ca if ca_cert | default('') else '') | tojson }},
           "cert": {{ (tower.filename.cert if client_cert | default('') else '') | tojson }},
           "key": {{ (tower.filename.key if client_key | default('') else '') | tojson }},
           "tls_first": {{ tls_first | default(false) | tojson }}}
      extra_vars:
        jetstream_system:
          context: !unsafe "{{ tower.filename.context }}"

  - name: NATS backup repository
    description: Where the backups and the reports are, and where copies go
    kind: cloud
    inputs:
      fields:
        - id: repository
          label: Directory of the backups
          type: string
          help_text: A path that the controller exposes to its jobs, or without such storage s3://bucket/prefix
        - id: reports
          label: Directory of the reports
          type: string
        - id: places
          label: Places for copies
          type: string
          multiline: true
          help_text: Addresses such as s3://bucket/prefix, one per line
        - id: recipients
          label: Public keys for the copies
          type: string
          multiline: true
          help_text: Keys of age or SSH, one per line; empty means that the copies are not encrypted
        - id: metadata_recipients
          label: Public keys for the metadata
          type: string
          multiline: true
          help_text: One per line; their secret keys can back up, but open no messages
        - id: endpoint
          label: Address of the S3 server
          type: string
          help_text: Empty means Amazon's
        - id: region
          label: Region of the bucket
          type: string
        - id: access_key
          label: Access key
          type: string
        - id: secret_key
          label: Secret key
          type: string
          secret: true
        - id: store_ca
          label: Certificate authorities of the S3 server
          type: string
          multiline: true
        - id: identity
          label: Secret key that opens the copies
          type: string
          multiline: true
          secret: true
          help_text: Needed if the backups are at an encrypted place
      required: [repository, reports]
    injectors:
      file:
        template.identity: !unsafe "{{ identity | default('') }}"
        template.storeca: !unsafe "{{ store_ca | default('') }}"
        template.login: !unsafe |
          {% if access_key | default('') %}[default]
          aws_access_key_id = {{ access_key | default('') }}
          aws_secret_access_key = {{ secret_key | default('') }}{% endif %}
        # A repository that is a place gets the recipients too.
        template.copies: !unsafe |
          {% set keys = (recipients | default('')).splitlines() | map('trim') | select | list -%}
          {% set more = (metadata_recipients | default('')).splitlines() | map('trim') | select | list -%}
          {% set all = (places | default('')).split() + ([repository] if '://' in repository else []) -%}
          [{% for place in all | unique(case_sensitive=true) -%}
          {"dest": {{ place | tojson }},{% if more %} "metadata_recipients": {{ more | tojson }},{% endif %}
          "recipients": {{ keys | tojson }}}{{ '' if loop.last else ', ' }}
          {%- endfor %}]
      env:
        AWS_SHARED_CREDENTIALS_FILE: !unsafe "{{ tower.filename.login }}"
      extra_vars:
        jetstream_repository: !unsafe "{{ repository }}"
        jetstream_reports: !unsafe "{{ reports }}"
        jetstream_identity_file: !unsafe "{{ tower.filename.identity if identity | default('') else '' }}"
        jetstream_store:
          endpoint: !unsafe "{{ endpoint | default('') }}"
          region: !unsafe "{{ region | default('') }}"
          ca_cert: !unsafe "{{ tower.filename.storeca if store_ca | default('') else '' }}"
          profile: !unsafe "{{ 'default' if access_key | default('') else '' }}"
        jetstream_copies_file: !unsafe "{{ tower.filename.copies }}"

  - name: NATS recovery key
    description: The secret key that decrypts messages, for the jobs that verify, drill, restore and repair
    kind: cloud
    inputs:
      fields:
        - id: identity
          label: Secret key
          type: string
          multiline: true
          secret: true
          help_text: An age or SSH key whose public key is among the recipients
      required: [identity]
    injectors:
      file:
        template.recovery: !unsafe "{{ identity }}"
      extra_vars:
        common_recovery_key: !unsafe "{{ tower.filename.recovery }}"
