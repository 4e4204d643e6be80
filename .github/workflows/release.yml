---
name: Release
"on":
  push:
    tags: ["[0-9]+.[0-9]+.[0-9]+"]
permissions: {}
concurrency:
  group: release
  cancel-in-progress: false
jobs:
  tests:
    name: Tests
    uses: ./.github/workflows/tests.yml # zizmor: ignore[self-repository] actionlint rejects the newer syntax
    permissions:
      contents: read

  full:
    name: Full tier
    uses: ./.github/workflows/full.yml # zizmor: ignore[self-repository] actionlint rejects the newer syntax
    permissions:
      contents: read

  publish:
    name: Publish the collection
    needs: [tests, full]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    # A maintainer approves each use of this environment. It holds the token for Galaxy.
    environment: release
    permissions:
      contents: write # to create the release
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version
      - run: .ci/prepare-runner
      - name: Build the collection
        run: |
          make build
          # The build fails if the name is not that of the version in galaxy.yml.
          test -f ".cache/dist/natsops-jetstream-$GITHUB_REF_NAME.tar.gz"
          grep -qxF "  $GITHUB_REF_NAME:" changelogs/changelog.yaml
      - name: Publish it on Galaxy
        run: |
          install -m 0600 /dev/null "$ANSIBLE_GALAXY_TOKEN_PATH"
          printf 'token: %s\n' "$GALAXY_TOKEN" > "$ANSIBLE_GALAXY_TOKEN_PATH"
          .cache/venv/bin/ansible-galaxy collection publish ".cache/dist/natsops-jetstream-$GITHUB_REF_NAME.tar.gz"
          rm "$ANSIBLE_GALAXY_TOKEN_PATH"
        env:
          ANSIBLE_GALAXY_TOKEN_PATH: ${{ runner.temp }}/galaxy-token
          GALAXY_TOKEN: ${{ secrets.GALAXY_TOKEN }}
      - name: Publish it on GitHub
        run: |
          gh release create "$GITHUB_REF_NAME" ".cache/dist/natsops-jetstream-$GITHUB_REF_NAME.tar.gz" \
            --verify-tag --title "$GITHUB_REF_NAME" \
            --notes "[What is new]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)"
        env:
          GH_TOKEN: ${{ github.token }}
