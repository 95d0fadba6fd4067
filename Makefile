# Run `make setup` once. All other commands work offline, except those that install further tools: `verify`,
# `test-packaging` and `bench`.

SWIFT ?= swift

BENCH_PYTHON = .local/bench/bin/python

# The targets that package or measure a program build it first, unless PROGRAM names one. Root often has no Swift, so
# `sudo make install` takes the result of `make release`.
PROGRAM = $(if $(SUDO_USER),$(wildcard .build/release/apus))
PACKAGED = $(or $(PROGRAM),.build/release/apus)
PACKAGED_BUILD = $(if $(PROGRAM),,release)

.PHONY: bench bench-setup help setup build release test test-sanitized compatibility simulate fuzz fuzz-inputs demo demo-secure chaos-cloud demo-cloud demo-mirror demo-zones chaos chaos-secured format lint check mutants clean unit quick interfaces
.PHONY: program soak setup-build setup-verify setup-readers setup-stores install uninstall deb image test-packaging verify

help:
	@sed -n 's/^## \(.*\)/\1/p' $(MAKEFILE_LIST)

## make setup    install missing packages, the clients for the compatibility tests, and the linters
setup: setup-build
	scripts/setup.sh

setup-build:
	scripts/setup.sh --build

setup-verify: setup-build
	scripts/setup.sh --packaging

# The readers of `make verify PARTS=tables`. They are large, so `make setup` leaves them out.
setup-readers: .local/trino/bin/trino-server
	test -x .local/readers/bin/pip || python3 -m venv .local/readers
	.local/readers/bin/pip install --quiet --disable-pip-version-check --no-compile -r scripts/clients.txt -r scripts/readers.txt
.local/trino/bin/trino-server:
	@command -v micromamba >/dev/null || { echo "setup-readers: install micromamba, which gets Trino from conda-forge" >&2; exit 1; }
	micromamba create --yes --prefix "$(CURDIR)/.local/trino" --override-channels --channel conda-forge trino-server=434

# The S3 servers of `make verify PARTS=stores`.
setup-stores: .local/stores/bin/minio
.local/stores/bin/minio:
	@command -v micromamba >/dev/null || { echo "setup-stores: install micromamba, which gets the servers from conda-forge" >&2; exit 1; }
	micromamba create --yes --prefix "$(CURDIR)/.local/stores" --override-channels --channel conda-forge minio-server seaweedfs rclone

## make build    build everything for development
build:
	SWIFT=$(SWIFT) scripts/build.sh --build-tests

## make program  build only .build/debug/apus, which is quick to build and not optimized
program: setup-build
	@SWIFT=$(SWIFT) scripts/build.sh --product apus

## make release  build the optimized .build/release/apus, which needs only packages of the distribution and no Swift
release: setup-build
	SWIFT=$(SWIFT) scripts/release.sh apus apus-fault-clock apus-fault-disk apus-source-address apus-call-counts

## make install  install the program, its scenarios and manual pages in DESTDIR and PREFIX (/usr/local)
install: $(PACKAGED_BUILD)
	packaging/install.sh "$(PACKAGED)"

## make uninstall  remove what `make install` has installed in DESTDIR and PREFIX
uninstall:
	packaging/install.sh --remove

## make deb      build the Debian package in .build/packages
deb: $(PACKAGED_BUILD)
	packaging/debian/build.sh "$(PACKAGED)" .build/packages

## make tarball  build the program with its libraries, for a machine without Swift, in .build/packages
tarball: setup-bundle $(PACKAGED_BUILD)
	packaging/tarball.sh "$(PACKAGED)" .build/packages

## make wheel    build the same as a Python wheel with a pytest fixture, in .build/packages
wheel: setup-bundle $(PACKAGED_BUILD)
	packaging/python/build.py "$(PACKAGED)" .build/packages

.PHONY: tarball wheel setup-bundle
setup-bundle:
	scripts/setup.sh --bundle

## make image    build the container image IMAGE (apus) with BUILDER (buildah, podman or docker)
image: $(PACKAGED_BUILD)
	packaging/image/build.sh "$(PACKAGED)" $(IMAGE)

## make test-packaging  test the package, the tarball and the wheel on Debian 12 and 13, the image, the Compose files and the chart; needs root
test-packaging: $(PACKAGED_BUILD)
	packaging/check.sh "$(PACKAGED)"

## make quick    run the static checks and the unit tests of what changed; BASE=main compares with another commit
quick: setup
	SWIFT=$(SWIFT) scripts/quick.py $(BASE)

## make test     run the static checks and the tests of every feature; those with Apache Kafka need KAFKA_HOME
test: setup-build
	SWIFT=$(SWIFT) scripts/test.sh

## make verify   run all longer checks, which takes hours; PARTS="chaos seeds" selects some, PARTS=--status lists them
verify:
	SWIFT=$(SWIFT) scripts/verify.py $(PARTS)

## make test-sanitized  run the unit tests under the address sanitizer and the thread sanitizer
test-sanitized:
	scripts/sanitize.sh address
	scripts/sanitize.sh thread

## make unit TARGET=Raft    build and test one module only
unit:
	APUS_UNIT=$(TARGET) $(SWIFT) test --disable-xctest --scratch-path .build/unit

## make simulate  simulate clusters in virtual time; SIMULATE_SEEDS=1..10000 continues after an interruption
simulate:
	SIMULATE_SEEDS=$${SIMULATE_SEEDS:-1..10000} scripts/simulate.sh

## make fuzz     send generated valid and invalid requests to a cluster; FUZZ_SECONDS=600, FUZZ_SEED=N
fuzz:
	scripts/fuzz.sh

## make fuzz-inputs  test everything that reads untrusted bytes with libFuzzer; set FUZZ_SECONDS, FUZZ_RUNS or FUZZ_READERS
fuzz-inputs:
	scripts/fuzz_inputs.py

## make compatibility    test with real clients and Kafka's tools, including the long tests
compatibility:
	$(SWIFT) build --product apus
	$(SWIFT) build --product apus-source-address
	$(SWIFT) build --product apus-fault-clock
	$(SWIFT) build --product apus-fault-disk
	$(SWIFT) build --product apus-call-counts
	scripts/compatibility.sh -n 3

## make soak     run a cluster with all features while clients come and go, and check that nothing grows; SOAK_MINUTES=60
soak: setup release
	APUS=.build/release/apus PYTHONPATH=Tests/Compatibility/support .local/venv/bin/python Tests/Soak/soak.py --minutes $${SOAK_MINUTES:-60}

## make demo     start three nodes on this machine, kill one, and check every record
demo: program
	.build/debug/apus demo
	@echo
	@echo "This program is not optimized. 'make release' builds the one for production and benchmarks."

## make chaos    run all scenarios in chaos/ and write reports to .local/chaos; takes 15 minutes
## make chaos-secured  the same with TLS, SASL and ACLs on all listeners
chaos-secured: CHAOS_OPTIONS = --secured
chaos chaos-secured: release
	@for scenario in chaos/*.yaml; do \
		.build/release/apus chaos run $$scenario $(CHAOS_OPTIONS) --report .local/chaos || failed=1; \
	done; test -z "$$failed"

## make chaos-cloud  the scenarios that kill, pause and cut, with tiered and with cloud topics
CLOUD_SCENARIOS = $(shell cat chaos/with-store.txt)
chaos-cloud: release
	@for storage in tiered cloud; do for scenario in $(CLOUD_SCENARIOS); do \
		.build/release/apus chaos run $$scenario --storage $$storage --report .local/chaos || failed=1; \
	done; done; test -z "$$failed"

## make demo-cloud  write to a cloud topic, kill a broker and delete its disk, and add another
demo-cloud: program
	.build/debug/apus demo-cloud

## make demo-mirror  move a busy cluster to another, and check every record and offset
demo-mirror: program
	.build/debug/apus demo-mirror

## make demo-zones  start three zones of two nodes, and kill a zone
demo-zones: program
	.build/debug/apus demo-zones

## make demo-secure  start a cluster with TLS, SASL and ACLs, and print commands to try
demo-secure: program
	.build/debug/apus demo-secure

## make format   format the sources
format: setup
	scripts/format.sh
	scripts/console.py --format

## make lint     check the format
lint:
	scripts/format.sh --check

## make check    run all static checks
check: setup
	scripts/soundness.sh

## make interfaces  add new commands, options, configs, metrics and API versions to Tests/Compatibility/interfaces.txt
interfaces: setup
	$(SWIFT) build --product apus
	.local/venv/bin/python Tests/Compatibility/support/interfaces.py .build/debug/apus
	scripts/commands.py .build/debug/apus

## make mutants  check that each deliberate bug in Tests/Mutants makes its test fail
mutants:
	SWIFT=$(SWIFT) scripts/mutants.py

## make bench-setup  create the Python environment of the benchmarks in .local
bench-setup:
	test -x $(BENCH_PYTHON) || python3 -m venv .local/bench
	.local/bench/bin/pip install --quiet --disable-pip-version-check --constraint scripts/readers.txt \
		"$$(sed -n 's/^confluent-kafka.*==/confluent-kafka==/p' scripts/clients.txt)" pyarrow pyruhvro

## make bench    compare with the Apache Kafka in KAFKA_HOME, in under an hour; BENCH_OPTIONS="--only headline" is shorter
bench: bench-setup $(PACKAGED_BUILD)
	$(BENCH_PYTHON) Benchmarks/bench.py --apus "$(PACKAGED)" $(BENCH_OPTIONS)

## make clean    delete build products
clean:
	rm -rf .build
