# Everything a developer or CI runs. `make help` lists it. Only the test hosts need root. Nothing is written
# outside .cache, but what Go, pip, npm and micromamba keep in their own caches.

PYTHONS := sh tests/tools/python.sh
VENV := .cache/venv
RUN = PYTHONPATH=tests $(VENV)/bin/python
# Some tools will not start without a home that they may write to.
export HOME := $(shell [ -w '$(HOME)' ] && echo '$(HOME)' || { mkdir -p .cache/home && echo '$(CURDIR)/.cache/home'; })
# With a directory on PATH that this user may not enter, a missing program looks like a forbidden one, and tools stop.
export PATH := $(shell IFS=:; for place in $$PATH; do [ ! -x "$$place" ] || printf '%s\n' "$$place"; done | paste -sd:)
export NATSOPS_CACHE_PATH := $(CURDIR)/.cache/loops
# Extra words for pytest, for example: make unit PYTEST_ARGS='-k codec -x'
PYTEST_ARGS ?=
# Without cached bytecode, every process compiles its libraries again.
unexport PYTHONDONTWRITEBYTECODE
# What a developer's shell has set for Ansible must not change what is tested.
unexport ANSIBLE_CONFIG ANSIBLE_LIBRARY ANSIBLE_VAULT_PASSWORD_FILE

# The server is obtained while the environment is made: building it takes a minute, and needs no more than Python.
small-environment = python="$$($(PYTHONS))" && { PYTHONPATH=tests "$$python" -m servers.binaries >/dev/null & } && \
  "$$python" tests/tools/environment.py .cache/venv-$(1) tests/requirements/$(1).txt && wait

.PHONY: help demo test test-ci test-full tiers lint format unit integration molecule generate docs build clean
.PHONY: sanity test-slow test-lines test-cores test-network test-kubernetes test-main twin lifetime incidents chaos histories quotas conditions fuzz coverage mutants
.PHONY: bench bench-scale bench-large bench-check
.PHONY: version changelog add-release requirements recordings record venv

help:
	@awk -F ':.*## ' '/^##@ / { printf "\n%s\n", substr($$0, 5) } /^[a-z-]+:.*## / { printf "  %-16s %s\n", $$1, $$2 }' Makefile

##@ For every change

demo: ## local clusters lose a server, their quorum or all data, and recover (VERB=node_loss runs one scenario)
	@$(call small-environment,demo)
	@PYTHONPATH=tests .cache/venv-demo/bin/python -m demo.demo $(VERB)

test: ## the quick tier: unit tests, every module and three playbooks on real servers (PYTEST_ARGS adds arguments)
	@$(call small-environment,test)
	@PYTHONPATH=tests .cache/venv-test/bin/python -m tools.tests quick $(PYTEST_ARGS)

test-ci: venv ## what .ci/run adds to `make test`: static checks, the tarball, and samples of the full tier
	@$(RUN) -m tools.suite

lint: venv ## the static checks (LINT_ARGS='typing codeqa' for some of them)
	@$(RUN) -m tools.lint $(LINT_ARGS)

format: venv ## format and autofix all Python files
	@$(VENV)/bin/ruff format
	@$(VENV)/bin/ruff check --fix

unit: venv ## the unit tests (PYTEST_ARGS adds arguments)
	@$(RUN) -m tools.tests unit $(PYTEST_ARGS)

integration: venv ## the integration tests, against real servers (NATSOPS_TEST_VERSION selects the version)
	@$(RUN) -m tools.tests integration $(PYTEST_ARGS)

molecule: venv ## the molecule scenarios, one per runbook (MOLECULE_ARGS selects some)
	@$(RUN) -m tools.molecule $(MOLECULE_ARGS)

generate: venv ## regenerate the role READMEs, the AWX content and the package diagram
	@$(RUN) -m tools.role_readmes
	@$(RUN) -m tools.awx.content
	@$(RUN) -m tools.awx.page
	@$(RUN) -c 'from tools import checkout; checkout.link_collection()'
	@$(RUN) -m tools.architecture

docs: venv ## build the documentation site in .cache/site/html, and check its links
	@$(RUN) -m tools.site.build

build: venv ## build the tarball; test it, its execution environment and the Galaxy import
	@$(RUN) -m tools.build
	@$(RUN) -m tools.galaxy
	@$(RUN) -m tools.ee

clean: ## remove .cache
	rm -rf .cache

##@ Longer tests

test-full: venv ## everything, in parts; continues after an interruption (PARTS='unit server-*', --list or --new)
	@set -f; $(RUN) -m tools.full $(PARTS)

sanity: venv ## ansible-test sanity, all tests
	@$(RUN) -m tools.sanity

test-slow: venv ## the integration tests marked `slow` (PYTEST_ARGS adds arguments)
	@$(RUN) -m tools.tests integration -m slow $(PYTEST_ARGS)

test-lines: venv ## the quick tests with a server and those marked `lines`, on the older supported server versions
	@$(RUN) -m tools.full --new 'server-*'

test-cores: venv ## a smoke test on every supported ansible-core (CORES='2.16 2.22' for some of them)
	@$(RUN) -m tools.cores $(CORES)

test-network: venv ## partitions and lost packets, in network namespaces
	@for program in ip nft unshare nsenter; do command -v $$program >/dev/null || \
	  { echo "$$program is missing. Install iproute2, nftables and util-linux."; exit 1; }; done
	@$(RUN) -m servers.binaries 2.15.4 cli >/dev/null
	@unshare --map-root-user --net $(VENV)/bin/python -m pytest tests/chaos/test_network.py $(PYTEST_ARGS)

test-kubernetes: venv ## the runbooks on a real API server of Kubernetes, which micromamba installs (PYTEST_ARGS adds arguments)
	@python="$$($(PYTHONS))" && "$$python" tests/tools/environment.py .cache/venv-kubernetes tests/requirements/kubernetes.txt
	@$(RUN) -m k8s.programs
	@$(RUN) -m servers.binaries 2.15.4 2.14.11 >/dev/null
	@$(RUN) -m pytest tests/k8s -n 2 $(PYTEST_ARGS)

test-main: venv ## a smoke test with nats-server from its main branch (REF=latest takes another one)
	@$(RUN) -m tools.upstream $(REF)

twin: venv ## play random applications on twins, one of which is lost and restored (TWIN_ARGS: --seconds, --seed, --help)
	@$(RUN) -m twin.run $(TWIN_ARGS)

lifetime: venv ## simulate 100 days of scheduled jobs with faults (LIFETIME_ARGS: --seeds, --help)
	@$(RUN) -m lifetime $(LIFETIME_ARGS)
	@$(if $(LIFETIME_ARGS),:,$(RUN) -m lifetime --traffic)

incidents: venv ## judge the reports after random losses (INCIDENTS_ARGS: --seeds, --seed, --help)
	@$(RUN) -m incidents $(INCIDENTS_ARGS)

chaos: venv ## inject every fault into every operation (CHAOS=operations, answers or soak; CHAOS_ARGS=--help)
	@$(RUN) -m chaos.$(or $(CHAOS),matrix) $(CHAOS_ARGS)

histories: venv ## back up streams with random histories (HISTORIES_ARGS: --count, --first, --version, --cluster, --shrink)
	@$(RUN) -m integration.histories.run $(HISTORIES_ARGS)

quotas: venv ## restore into random quotas, tiers and mixes of versions (QUOTAS_ARGS: --count, --first, --cluster, --jobs)
	@$(RUN) -m integration.restore.quotas $(QUOTAS_ARGS)

conditions: venv ## compare the core jobs with the nats CLI under random settings, outages and traffic (CONDITIONS_ARGS: as for quotas)
	@$(RUN) -m integration.conditions.jobs $(CONDITIONS_ARGS)

fuzz: venv ## verify 10,000 corrupted backups (FUZZ_ARGS: --cases, --first, --seed, --seconds)
	@$(RUN) -m tools.fuzz $(FUZZ_ARGS)

coverage: venv ## measure all tests but the `slow` ones of the full tier, and print each tier's branch coverage; fails below 90 %
	@rm -rf .cache/measured
	@status=0; for tests in integration unit 'integration -m slow --tier=quick'; do \
	  $(RUN) -m tools.tests $$tests -q -p tiers.measure $(PYTEST_ARGS) || status=1; \
	done; $(RUN) -m tiers.records && exit $$status

tiers: venv ## choose the quick and ci tiers from the measurements of `make coverage`
	@$(RUN) -m tiers.choose

mutants: venv ## mutation tests of the decision logic (MUTANTS_ARGS: files)
	@$(RUN) -m tools.mutants $(MUTANTS_ARGS)

##@ Measurements

bench: venv ## benchmark against the nats CLI (BENCH_ARGS=--help)
	@$(RUN) tests/bench/run.py $(BENCH_ARGS)

bench-scale: venv ## time and memory at 100, 1,000 and 10,000 streams (BENCH_ARGS: --streams, --accounts, --sets)
	@$(RUN) -m bench.scale $(BENCH_ARGS)

bench-large: venv ## back up, copy, check and restore one stream of 20 GB (BENCH_ARGS: --gigabytes)
	@$(RUN) -m bench.large $(BENCH_ARGS)

bench-check: venv ## count requests, round trips, bytes, system calls and memory; fails if they grew (BENCH_ARGS=--record)
	@$(RUN) -m bench.counts $(BENCH_ARGS)

##@ For maintainers

version: ## set the collection's version (VERSION=1.2.3)
	@[ -z '$(VERSION)' ] || { sed -i 's/^version: .*/version: $(VERSION)/' galaxy.yml && \
	  sed -i 's/^VERSION = .*/VERSION = "$(VERSION)"/' plugins/module_utils/_ansible/version.py; }

changelog: venv version ## write CHANGELOG.md from the fragments, for the version in galaxy.yml (VERSION=1.2.3 sets a new one)
	@HOME='$(CURDIR)/.cache/home' PATH="$(CURDIR)/$(VENV)/bin:$$PATH" antsibull-changelog release --reload-plugins --update-existing --refresh

add-release: venv ## keep the interface, results and files of a release for the tests (RELEASE: its tag or commit)
	@$(RUN) -m releases.add $(RELEASE)

requirements: venv ## lock the test requirements with hashes (REQUIREMENTS_ARGS=--upgrade takes the newest versions)
	@$(RUN) -m tools.requirements $(REQUIREMENTS_ARGS)

recordings: venv ## record the responses of each server version, for the contract tests
	@$(RUN) -m servers.recordings

record: venv ## record the terminal session that README.md shows, from real runs, and draw it
	@$(RUN) -m demo.record

venv: ## install the development tools into .cache/venv
	@python="$$($(PYTHONS))" && "$$python" tests/tools/environment.py $(VENV) tests/requirements/tools.txt
