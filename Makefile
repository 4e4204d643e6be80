# Everything a developer or CI runs. `make help` lists it. Nothing is written outside .cache, but what building a
# nats-server leaves in Go's own caches.

PYTHONS := sh tests/tools/python.sh
VENV := .cache/venv
RUN = PYTHONPATH=tests $(VENV)/bin/python
# Some tools will not start without a home.
export HOME := $(or $(HOME),$(CURDIR)/.cache/home)
export NATSOPS_CACHE_PATH := $(CURDIR)/.cache/loops
# Extra words for pytest, for example: make unit PYTEST_ARGS='-k codec -x'
PYTEST_ARGS ?=
# What a developer's shell has set for Ansible must not change what is tested.
unexport ANSIBLE_CONFIG ANSIBLE_LIBRARY ANSIBLE_VAULT_PASSWORD_FILE

.PHONY: add-release fuzz-answers chaos chaos-places chaos-operator soak test-slow test-network test-kubernetes test-main recordings coverage mutants bench-scale bench-large bench-check
.PHONY: help test record fuzz histories twin molecule lint sanity unit integration test-lines test-cores build docs demo bench ee awx-check awx-content role-readmes requirements architecture state-fields format changelog venv clean

help: ## show this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-14s %s\n", $$1, $$2 }' Makefile

# The servers are built while pip waits for its downloads.
test: ## all of lint, sanity, build, docs, unit and integration, three molecule scenarios, two ansible-cores
	@python="$$($(PYTHONS))" || exit 1; PYTHONPATH=tests "$$python" -m tools.tests servers >/dev/null & \
	  $(MAKE) --no-print-directory venv && $(RUN) -m tools.suite; code=$$?; wait; exit $$code

lint: venv ## the static checks: ruff, mypy, yamllint, shellcheck, licences, workflows, ansible-lint, antsibull
	@$(RUN) -m tools.lint

sanity: venv ## ansible-test sanity, all tests
	@$(RUN) -m tools.sanity

unit: venv ## the unit tests (PYTEST_ARGS for more words)
	@$(RUN) -m tools.tests unit $(PYTEST_ARGS)

integration: venv ## the integration tests, against real servers (NATSOPS_TEST_VERSION chooses the line)
	@$(RUN) -m tools.tests integration $(PYTEST_ARGS)

test-slow: venv ## the integration tests marked `slow`, which `make test` leaves out (PYTEST_ARGS for more words)
	@$(RUN) -m tools.tests integration -m slow $(PYTEST_ARGS)

molecule: venv ## the molecule scenarios, one a runbook (MOLECULE_ARGS names some of them)
	@$(RUN) -m tools.molecule $(MOLECULE_ARGS)

test-lines: venv ## the integration tests marked `lines`, on every supported server line
	@$(RUN) -m tools.lines $(PYTEST_ARGS)

test-cores: venv ## a short real round on every supported ansible-core (CORES='2.16 2.21' for some of them)
	@$(RUN) -m tools.cores $(CORES)

fuzz: venv ## look at 10,000 spoilt backups (FUZZ_ARGS for more words: --cases, --first, --seed, --seconds)
	@$(RUN) -m tools.fuzz $(FUZZ_ARGS)

histories: venv ## back up streams with random histories (HISTORIES_ARGS for more words: --count, --first, --version, --cluster, --shrink)
	@$(RUN) -m integration.histories.run $(HISTORIES_ARGS)

twin: venv ## play random applications on twins, one of which is lost and restored (TWIN_ARGS: --seconds, --seed, --help)
	@$(RUN) -m twin.run $(TWIN_ARGS)

fuzz-answers: venv ## spoil the answers of a real cluster for an hour (CHAOS_ARGS: --seed, --seconds)
	@$(RUN) -m chaos.answers $(CHAOS_ARGS)

chaos: venv ## every verb with every fault at every point; ten minutes a run, and the next goes on (CHAOS_ARGS=--help)
	@$(RUN) -m chaos.matrix $(CHAOS_ARGS)

chaos-operator: venv ## a random operator on a cluster of five under load (CHAOS_ARGS: --seed, --seconds, --steps, --sites)
	@$(RUN) -m chaos.operations $(CHAOS_ARGS)

chaos-places: venv ## half an hour of copies, prunes, new keys and hosts at a place that loses objects (CHAOS_ARGS: --seed, --seconds)
	@$(RUN) -m chaos.places $(CHAOS_ARGS)

soak: venv ## archive, copy, prune, verify and drill together for two hours (CHAOS_ARGS: --seconds)
	@$(RUN) -m chaos.soak $(CHAOS_ARGS)

test-network: venv ## partitions and lost packets, in network namespaces
	@for program in ip nft unshare nsenter; do command -v $$program >/dev/null || \
	  { echo "$$program is missing. Install iproute2, nftables and util-linux."; exit 1; }; done
	@$(RUN) -m servers.binaries 2.15.3 cli >/dev/null
	@unshare --map-root-user --net $(VENV)/bin/python -m pytest tests/chaos/test_network.py $(PYTEST_ARGS)

test-kubernetes: venv ## the runbooks on a real API server of Kubernetes, which micromamba installs (PYTEST_ARGS for more words)
	@python="$$($(PYTHONS))" && "$$python" tests/tools/environment.py .cache/venv-kubernetes tests/requirements/kubernetes.txt
	@$(RUN) -m k8s.programs
	@$(RUN) -m servers.binaries 2.15.3 2.14.10 >/dev/null
	@$(RUN) -m pytest tests/k8s -n 2 $(PYTEST_ARGS)

test-main: venv ## a short round with nats-server from its main branch (REF=latest takes another one)
	@$(RUN) -m tools.upstream $(REF)

recordings: venv ## record the answers of each server line, for the contract tests
	@$(RUN) -m servers.recordings

coverage: export NATSOPS_CHECKOUT = $(CURDIR)
coverage: venv ## lines and branches of plugins/ that the unit and integration tests take; fails if too few branches are
	@rm -rf .cache/coverage && mkdir .cache/coverage
	-@$(RUN) -m coverage run -m tools.tests integration -q
	-@$(RUN) -m coverage run -m tools.tests unit -q
	@$(RUN) -m coverage combine -q && $(RUN) -m tools.covered

mutants: venv ## break the code that decides in small ways, and count what the unit tests notice (MUTANTS_ARGS: files)
	@$(RUN) -m tools.mutants $(MUTANTS_ARGS)

bench-scale: venv ## time and memory at 100, 1,000 and 10,000 streams (BENCH_ARGS: --streams, --accounts, --sets)
	@$(RUN) -m bench.scale $(BENCH_ARGS)

bench-large: venv ## back up, copy, check and restore one stream of 20 GB (BENCH_ARGS: --gigabytes)
	@$(RUN) -m bench.large $(BENCH_ARGS)

bench-check: venv ## count requests, round trips, bytes, system calls and memory; fails if they grew (BENCH_ARGS=--record)
	@$(RUN) -m bench.counts $(BENCH_ARGS)

build: venv ## build the collection, install it and run it from the tarball, and have Galaxy's importer read it
	@$(RUN) -m tools.build
	@$(RUN) -m tools.galaxy

# The server is obtained while the environment is made: building it takes a minute, and needs no more than Python.
demo: ## clusters lose a server, their quorum or everything, and come back (VERB=node_loss: one chapter)
	@python="$$($(PYTHONS))" && { PYTHONPATH=tests "$$python" -m servers.binaries >/dev/null & } && \
	  "$$python" tests/tools/environment.py .cache/venv-demo tests/requirements/demo.txt && wait
	@PYTHONPATH=tests .cache/venv-demo/bin/python -m demo.demo $(VERB)

record: venv ## record the terminal session that README.md shows, from real runs, and draw it
	@$(RUN) -m demo.record

bench: venv ## measure against the nats command line (BENCH_ARGS for more words)
	@$(RUN) tests/bench/run.py $(BENCH_ARGS)

docs: venv ## build the documentation site in .cache/site/html, and check its links
	@$(RUN) -m tools.site.build

ee: venv ## make the execution environment's build context, and run a play with its requirements
	@$(RUN) -m tools.ee

awx-check: venv ## AWX's rules alone: the content for a controller, and that each rule would see what breaks it
	@$(RUN) -m tools.awx.check
	@$(RUN) -m tools.tests unit tests/unit/awx $(PYTEST_ARGS)

awx-content: venv ## make the job templates, workflows and their table anew from the roles and tests/tools/awx/content.py
	@$(RUN) -m tools.awx.content
	@$(RUN) -m tools.awx.page

role-readmes: venv ## write the README of each role from its argument_specs.yml
	@$(RUN) -m tools.role_readmes

requirements: venv ## lock the test requirements with hashes (REQUIREMENTS_ARGS=--upgrade takes the newest versions)
	@$(RUN) -m tools.requirements $(REQUIREMENTS_ARGS)

add-release: venv ## keep the interface, results and files of a release for the tests (RELEASE: its tag or commit)
	@$(RUN) -m releases.add $(RELEASE)

state-fields: venv ## write the tables of fields in docs/state.md from the code
	@$(RUN) -m tools.state_fields

architecture: venv ## draw the diagram of docs/architecture.md anew from the imports
	@$(RUN) -m tools.architecture

format: venv ## bring all Python files into shape
	@$(VENV)/bin/ruff format
	@$(VENV)/bin/ruff check --fix

changelog: venv ## write CHANGELOG.md from the fragments, for the version in galaxy.yml (VERSION=1.2.3 sets a new one)
	@[ -z '$(VERSION)' ] || { sed -i 's/^version: .*/version: $(VERSION)/' galaxy.yml && \
	  sed -i 's/^VERSION = .*/VERSION = "$(VERSION)"/' plugins/module_utils/_ansible/version.py; }
	@HOME='$(CURDIR)/.cache/home' PATH="$(CURDIR)/$(VENV)/bin:$$PATH" antsibull-changelog release --reload-plugins --update-existing --refresh

venv:
	@python="$$($(PYTHONS))" && "$$python" tests/tools/environment.py $(VENV) tests/requirements/tools.txt

clean: ## remove everything that was made here
	rm -rf .cache
