---
# Credential fields and their injectors. Modules read a `nats` CLI context file with mode 0600, so no secret becomes a
# variable.
# AWX creates files in order of name length, so a file that refers to another must have the longer name.
# AWX marks every variable as unsafe, so none can be a template. The common role reads the files.
# A context sends a password together with a credentials file only if the password is in the URL.
# The fields of a type in use cannot change, so injectors need a default for each field that an earlier release did not
# have.
controller_credential_types:
  - name: NATS JetStream account
    description: NATS account whose streams are backed up and restored
    kind: cloud
    inputs:
      fields:
        - id: account
          label: Account
          type: string
          help_text: Account name, which also determines its directory in the repository
        - id: servers
          label: Servers
          type: string
          help_text: Comma-separated server URLs, such as tls://n1.example.net:4222,tls://n2.example.net:4222
        - id: credentials
          label: Credentials file
          type: string
          multiline: true
          secret: true
          help_text: Content of the .creds file. Alternatively, set a password or token. For auth callout, set both.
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
          label: CA certificates
          type: string
          multiline: true
          help_text: PEM format. Leave empty to use the system trust store.
        - id: client_cert
          label: Client certificate
          type: string
          multiline: true
        - id: client_key
          label: Client private key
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
          help_text: For runbooks that cover all accounts. A YAML list of entries with name and module connection options.
        - id: sites
          label: Second site
          type: string
          multiline: true
          secret: true
          help_text: For the site runbooks. YAML that sets jetstream_site, jetstream_origin and jetstream_origin_domain.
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
    description: System account, used to inspect servers and change cluster membership
    kind: cloud
    inputs:
      fields:
        - id: servers
          label: Servers
          type: string
          help_text: Comma-separated server URLs
        - id: credentials
          label: Credentials file
          type: string
          multiline: true
          secret: true
          help_text: Content of the .creds file. Alternatively, set a password or token. For auth callout, set both.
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
          label: CA certificates
          type: string
          multiline: true
        - id: client_cert
          label: Client certificate
          type: string
          multiline: true
        - id: client_key
          label: Client private key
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
    description: Locations of backups, reports and off-site copies
    kind: cloud
    inputs:
      fields:
        - id: repository
          label: Backup repository
          type: string
          help_text: A directory that the controller exposes to its jobs, or a URL such as s3://bucket/prefix
        - id: reports
          label: Report directory
          type: string
        - id: places
          label: Off-site copy destinations
          type: string
          multiline: true
          help_text: URLs such as s3://bucket/prefix, one per line
        - id: recipients
          label: Public keys for encryption
          type: string
          multiline: true
          help_text: age or SSH public keys, one per line. If empty, off-site copies are not encrypted.
        - id: metadata_recipients
          label: Public keys for metadata
          type: string
          multiline: true
          help_text: One per line. Their private keys are sufficient for backups, but cannot decrypt messages.
        - id: endpoint
          label: S3 endpoint URL
          type: string
          help_text: Leave empty for Amazon S3
        - id: region
          label: S3 region
          type: string
        - id: access_key
          label: Access key
          type: string
        - id: secret_key
          label: Secret key
          type: string
          secret: true
        - id: store_ca
          label: S3 CA certificates
          type: string
          multiline: true
        - id: identity
          label: Private key for decryption
          type: string
          multiline: true
          secret: true
          help_text: Required if the repository is encrypted
      required: [repository, reports]
    injectors:
      file:
        template.identity: !unsafe "{{ identity | default('') }}"
        template.storeca: !unsafe "{{ store_ca | default('') }}"
        template.login: !unsafe |
          {% if access_key | default('') %}[default]
          aws_access_key_id = {{ access_key | default('') }}
          aws_secret_access_key = {{ secret_key | default('') }}{% endif %}
        # The recipients also apply to a repository in an object store.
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
    description: Private key that decrypts messages, for the verify, drill, restore and repair jobs
    kind: cloud
    inputs:
      fields:
        - id: identity
          label: Private key
          type: string
          multiline: true
          secret: true
          help_text: An age or SSH private key that matches one of the recipients
      required: [identity]
    injectors:
      file:
        template.recovery: !unsafe "{{ identity }}"
      extra_vars:
        common_recovery_key: !unsafe "{{ tower.filename.recovery }}"
