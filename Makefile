# Each task is one target. CI runs the same targets.
CONFIGURATION ?= Release
SEED ?=
SEEDS ?= 500
TEST = dotnet test --nologo -c $(CONFIGURATION) --no-build
RUNNER = @CONFIGURATION=$(CONFIGURATION) python3 tests/all.py
OUT = out
TO = publish
PUBLISH_TIME = about 15 minutes
MACHINES = out/machines
PREPARE = tests/machines/prepare.sh $(MACHINES)
ON_MACHINES = cd tests/machines && PRYVD_MACHINES=$(abspath $(MACHINES)) /usr/bin/python3 run.py $(abspath $(MACHINES))/$@.numbers
HOST_RUNTIME = $(if $(filter Darwin,$(shell uname -s)),osx,linux)-$(if $(filter aarch64 arm64,$(shell uname -m)),arm64,x64)
RUNTIME ?= $(HOST_RUNTIME)
TOOLCHAIN = $(if $(filter $(HOST_RUNTIME),$(RUNTIME)),,$(if $(filter %-arm64,$(RUNTIME)),aarch64,x86_64)-linux-gnu-)
# The analyzers double the build time, so they run only in 'make build'. CI keeps the setting of that build for all
# others, which then need not compile the libraries again.
WITHOUT_ANALYZERS = $(if $(CI),,-p:RunAnalyzers=false)
# The compilers run too briefly to gain from instrumented code, and collect garbage less often with a larger first generation.
COMPILER = DOTNET_TieredPGO=0 DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_GCgen0size=10000000 dotnet
QUIET_BUILD = $(COMPILER) build --nologo -v quiet -clp:ErrorsOnly -c $(CONFIGURATION) -p:RunAnalyzers=false

.PHONY: build format lint demo dev dev-parts install publish client docs picture deb quick-deb rpm release linux dpkg-deb rpmbuild packages new-packages old-package quick-package packages-test e2e-machines e2e-disks e2e-setup e2e-git e2e-mesh e2e-systems e2e-copies e2e-proxy e2e-story e2e-apps e2e-restore e2e-defaults e2e-hidden e2e-maintenance e2e-tutorial e2e-sizes e2e-visitors e2e-release e2e-kernel reproducible test test-rest test-all soak sim sim-long e2e observers chaos fuzz bench clean needs

.DEFAULT_GOAL := build

# Formats all C# files. CI runs 'make lint', which fails on a file that is not formatted, and checks scripts.
# The folders are listed because CSharpier would follow the symbolic links in the machine trees below out/ and never finish.
format:
	dotnet tool restore >/dev/null
	dotnet csharpier format src tests examples

lint:
	dotnet tool restore >/dev/null
	dotnet csharpier check src tests examples
	tests/lint.sh

build:
	$(COMPILER) build Pryvd.sln --nologo -v quiet -c $(CONFIGURATION) $(BUILD)

# Kills the node of a service while a client writes, checks each write, and cleans up. Fails if a promise was broken.
demo: linux
	@echo "Building pryvd. The first build takes about two minutes."
	@$(QUIET_BUILD) src/pryvd
	@DOTNET_EnableDiagnostics=0 exec src/pryvd/bin/$(CONFIGURATION)/net10.0/pryvd dev --demo

# Runs three daemons and the example services on this machine until Ctrl-C. Builds only the projects needed, without analyzers.
# make dev ARGS="--nodes 5"
dev: dev-parts
	@DOTNET_EnableDiagnostics=0 exec src/pryvd/bin/$(CONFIGURATION)/net10.0/pryvd dev $(ARGS)

dev-parts:
	@echo "Building the daemon and the examples. The first build takes a minute or two."
	@for project in src/pryvd examples/core examples/registry; do \
	  echo "  $$project"; $(QUIET_BUILD) $$project || exit 1; \
	done

# Builds the manual as a site in out/site, and fails on a broken link. PRYVD=PROGRAM uses an existing build for the command reference.
docs:
	@command -v mkdocs >/dev/null || { echo "mkdocs is missing: 'apt-get install mkdocs mkdocs-material'" >&2; exit 1; }
ifndef PRYVD
	dotnet build src/pryvd --nologo -v quiet -c $(CONFIGURATION) $(WITHOUT_ANALYZERS)
endif
	PRYVD=$(or $(PRYVD),src/pryvd/bin/$(CONFIGURATION)/net10.0/pryvd) mkdocs build --config-file packaging/site/mkdocs.yml

# Takes the screenshot of the dashboard for README.md, using a browser and a development cluster.
picture: dev-parts
	dotnet run tests/picture.cs -- src/pryvd/bin/$(CONFIGURATION)/net10.0/pryvd docs/dashboard.png

# Installs without a package: make install PREFIX=/usr DESTDIR=/tmp/tree
install: linux publish
	packaging/install.sh $(OUT)/publish/pryvd $(or $(PREFIX),/usr/local) $(DESTDIR)

# Builds $(OUT)/publish/pryvd, the native program that the packages ship and the benchmark measures, and its symbols in pryvd.dbg.
# pryvd-guard and pryvd-mirror beside it are the parts of it that run the guard and the mirror, and need less memory.
# MANAGED=1 builds a larger and slower program that needs no linker and runs with glibc 2.28.
publish:
	@[ -n "$(MANAGED)" ] || command -v $(TOOLCHAIN)gcc >/dev/null || { echo "The linker $(TOOLCHAIN)gcc is missing:" \
	  "'apt-get install $(if $(TOOLCHAIN),crossbuild-essential-$(subst x64,amd64,$(RUNTIME:linux-%=%)),build-essential)'." \
	  "Or run 'make quick-deb' for a slower program that needs no linker." >&2; exit 1; }
	@echo "Compiling pryvd for $(RUNTIME). This takes $(PUBLISH_TIME) on two cores."
	rm -f $(OUT)/$(TO)/pryvd-guard $(OUT)/$(TO)/pryvd-mirror
	for project in src/pryvd $(if $(MANAGED),,src/pryvd/GuardProgram src/pryvd/MirrorProgram); do \
	  $(COMPILER) publish $$project --nologo -v quiet -c Release -r $(RUNTIME) -o $(OUT)/$(TO) $(WITHOUT_ANALYZERS) \
	    -p:ProgramVersion=$$(packaging/version.sh program) -p:ContinuousIntegrationBuild=true $(PUBLISH) \
	    $(if $(MANAGED),-p:Managed=true,-p:CppCompilerAndLinker=$(TOOLCHAIN)gcc -p:ObjCopyName=$(TOOLCHAIN)objcopy) || exit 1; \
	done

# Builds only the client, $(OUT)/client/RUNTIME/pryvd, as a self-contained executable for machines that cannot run the daemon.
# make client RUNTIME=osx-arm64, or osx-x64, win-x64, win-arm64, linux-x64, linux-arm64
client: TO = client/$(RUNTIME)
client: MANAGED = 1
client: publish

# Builds $(OUT)/pryvd_VERSION_ARCH.deb and $(OUT)/pryvd-VERSION.ARCH.rpm from the same staged tree.
# make deb RUNTIME=linux-arm64 builds for another architecture.
deb: dpkg-deb publish
	packaging/deb/build.sh $(OUT)/publish/pryvd $(OUT)

# Builds $(OUT)/quick/pryvd and its deb without the native compiler and without trimming. The program is larger and starts slower.
# The version sorts just before that of 'make deb', so that 'pryvd cluster upgrade' and apt replace this package with that one.
quick-deb: TO = quick
quick-deb: dpkg-deb
	export PRYVD_VERSION="$$(packaging/version.sh)~quick"; \
	$(MAKE) --no-print-directory publish TO=$(TO) MANAGED=1 PUBLISH_TIME="a few minutes" \
	  PUBLISH="-p:PublishTrimmed=false -p:PublishReadyToRunComposite=false $(PUBLISH)" && \
	packaging/deb/build.sh $(OUT)/$(TO)/pryvd $(OUT)

rpm: rpmbuild publish
	packaging/rpm/build.sh $(OUT)/publish/pryvd $(OUT)

# Builds all packages and clients, and signed apt and dnf repositories, in $(OUT)/release. See docs/contributing/releasing.md.
# make release RELEASE_KEY=FINGERPRINT RELEASE_URL=ADDRESS
release: linux
	@packaging/release/build.sh $(OUT)/release-build $(OUT)/release

# The system and the packaging tools are checked first, because publishing takes minutes.
linux:
	@[ -z "$(filter-out linux-%,$(HOST_RUNTIME) $(RUNTIME))" ] || { echo "The daemon can be built only on Linux and for Linux." \
	  "Use a Debian machine or container. 'make client' builds the command line for macOS or Windows." >&2; exit 1; }

dpkg-deb: linux
	@command -v $@ >/dev/null || { echo "$@ is missing: 'dnf install dpkg' or 'apt-get install dpkg'" >&2; exit 1; }

rpmbuild: linux
	@command -v $@ >/dev/null || { echo "$@ is missing: 'apt-get install rpm' or 'dnf install rpm-build'" >&2; exit 1; }

# Builds the packages for the tests below, without the symbols for a debugger. MADE=1 reuses existing packages.
packages: new-packages old-package

new-packages:
ifndef MADE
	sh tests/machines/install.sh
	rm -rf $(MACHINES)/new
	$(MAKE) --no-print-directory deb rpm OUT=$(MACHINES)/new PUBLISH=-p:NativeDebugSymbols=false
endif

# The same sources with a lower version, as a managed build, which saves minutes.
old-package:
ifndef MADE
	rm -rf $(MACHINES)/old
	PRYVD_VERSION=0.0.9 $(MAKE) --no-print-directory deb OUT=$(MACHINES)/old MANAGED=1 PUBLISH=-p:PublishReadyToRun=false
endif

quick-package:
ifndef MADE
	rm -rf $(MACHINES)/quick
	$(MAKE) --no-print-directory quick-deb OUT=$(MACHINES)/quick TO=publish
endif

# Checks the contents of the packages.
packages-test: new-packages
	$(ON_MACHINES) test_packages

# The main test: the tutorial's installation runs a shop through its bad days, on booted machines. Requires root.
# make e2e ONLY=story STEPS="deploy reboots"
# make e2e ONLY=apps does the same for Gitea and WordPress.
# make e2e ONLY=restore tests more cases of 'cluster restore' on the same machines.
# make e2e ONLY=defaults tests shutdown, NAT and a busy package manager on them.
# make e2e ONLY=hidden tests failovers with machines behind NAT, and inside a VPN.
# make e2e ONLY=maintenance tests maintenance windows, also with power cuts.
# make e2e ONLY=visitors tests a delegated name with browsers, and failover drills.
# SUITE=trixie, or SUITE=sid ENGINE=docker, gives the machines another system.
e2e-story e2e-apps e2e-restore e2e-defaults e2e-hidden e2e-maintenance e2e-visitors: new-packages
	$(PREPARE) bare images released $(if $(filter e2e-apps,$@),apps)
	$(ON_MACHINES) test_$(@:e2e-%=%)$(addprefix .,$(ONLY)) $(if $(filter e2e-maintenance,$@),test_window_faults)

# Follows the tutorial with the quick package, and replaces that with the native one. Requires root.
e2e-tutorial: new-packages quick-package
	$(PREPARE) bare images
	$(ON_MACHINES) test_tutorial

# Follows the guide on one, two and three machines, and tests the checks before an installation. Requires root.
e2e-sizes: new-packages
	$(PREPARE) bare images
	$(ON_MACHINES) test_two_machines$(addprefix .,$(ONLY))

# Installs and upgrades a booted machine from the signed repository and with the client of a release. Requires root.
e2e-release: new-packages
	$(PREPARE) bare released
	$(ON_MACHINES) test_release

# Tests a node on Debian's own kernel, in QEMU. Requires root and a free core.
e2e-kernel: packages
	command -v qemu-system-x86_64 >/dev/null || apt-get install -y -q --no-install-recommends qemu-system-x86
	$(PREPARE) kernel
	$(ON_MACHINES) kernel_suite$(addprefix .,$(ONLY))

# Tests on booted machines with systemd as PID 1: installation, adding nodes, upgrade, power loss, purge, and the commands in the
# manual. Requires root and installs its dependencies.
# make e2e ONLY=machines CLASS=Upgrading
e2e-machines: packages $(if $(MADE),,build)
	$(PREPARE) bare
	$(ON_MACHINES) $(or $(addprefix test_machines.,$(ONLY)),test_machines)

# Fills the disks of booted machines with service data, logs, backups, temporary files and small files while clients write.
# Requires root.
e2e-disks: packages
	$(PREPARE) tree
	$(ON_MACHINES) test_disks

# Sets up clusters over ssh on machines that have only sshd, and operates them from a laptop. Requires root.
e2e-setup: packages
	$(PREPARE) bare
	$(ON_MACHINES) test_setup$(addprefix .,$(ONLY))

# Lets a project follow a git branch on booted machines. Requires root.
e2e-git: packages
	$(PREPARE) bare
	$(ON_MACHINES) test_git

# Runs one story, from the installation to an upgrade, on booted Debian 12, 13 and sid. Requires root.
# make e2e ONLY=systems CLASS=DebianSid
e2e-systems: packages
	$(PREPARE) bookworm trixie sid
	$(ON_MACHINES) test_systems$(addprefix .,$(ONLY))

# Runs the tests of copies and backups with the newest supported restic. Requires root.
e2e-copies: $(if $(MADE),,build needs)
	sh tests/machines/install.sh
	CONFIGURATION=$(CONFIGURATION) bash tests/copies.sh $(abspath $(MACHINES))

# Runs the tests of the proxy and of certificates with the nginx and lego of Debian sid. Requires root.
e2e-proxy: $(if $(MADE),,build needs)
	sh tests/machines/install.sh
	sh tests/install-https.sh
	CONFIGURATION=$(CONFIGURATION) bash tests/proxy.sh $(abspath $(MACHINES))

# Tests the private network on booted machines, with podman, ufw, firewalld and real databases. Requires root.
e2e-mesh: packages
	$(PREPARE) networked
	$(ON_MACHINES) test_network$(addprefix .,$(ONLY))

# Checks that the same commit produces identical bytes when built in another directory. This needs one additional build.
reproducible: deb
	rm -rf $(OUT)/again && git clone -q . $(OUT)/again
	cd $(OUT)/again && PRYVD_VERSION=$$(../../packaging/version.sh) $(MAKE) --no-print-directory deb OUT=made
	cmp $(OUT)/pryvd_$$(packaging/version.sh)-1_*.deb $(OUT)/again/made/*.deb

# Installs the third-party clients and servers that tests use. Requires root on Debian; elsewhere those tests are skipped.
needs:
	@if [ "$$(id -u)" = 0 ] && command -v apt-get >/dev/null; then bash tests/install-clients.sh && bash tests/install-lab.sh; \
	else echo "Not running as root on Debian: tests that need missing third-party programs will be skipped."; fi

# Runs the quick unit, property and simulator tests, and one end-to-end test with three real daemons.
test: BUILD = $(WITHOUT_ANALYZERS)
test: build
	$(RUNNER) test

# Runs all other tests: slow properties and simulations, containers, planted bugs (mutation tests), backups, and fault injection
# on real daemons and machines.
test-rest: needs build
	$(RUNNER) test-rest

# Runs every kind of test in its short form, including those on booted machines. Requires root on Debian.
# Another job starts whenever the CPUs have time to spare. TEST_JOBS limits their number; the default is four per CPU.
# RESUME=1 skips what passed in the previous run. ONLY="deploy Upgrading" runs only these jobs.
test-all:
	$(RUNNER) test-all

# Runs the same tests in their long forms before a release: all planted bugs, more seeds and other Debian releases.
soak:
	$(RUNNER) soak

# make sim            simulates $(SEEDS) clusters
# make sim SEED=42    replays one seed with a readable trace
sim: build
	SIM_SEEDS=$(SEEDS) SIM_SEED=$(SEED) $(TEST) tests/Simulation $(if $(SEED),--logger "console;verbosity=detailed")

# make e2e              runs the tests with real daemons, except the long ones
# make e2e ONLY=NAME    runs one suite or test class; docs/contributing/hacking.md lists the suites
ifeq ($(ONLY),)
e2e: build
	$(TEST) tests/EndToEnd --filter "Category!=Observers30&Length!=Long" --logger "console;verbosity=normal"
else ifneq ($(filter machines disks setup git mesh systems copies proxy story apps restore defaults hidden maintenance tutorial sizes visitors release kernel,$(ONLY)),)
e2e:
	@$(MAKE) --no-print-directory e2e-$(ONLY) ONLY=$(CLASS)
else
e2e: build needs
	$(RUNNER) e2e $(ONLY)
endif

# 'make e2e-NAME' is the same as 'make e2e ONLY=NAME'.
e2e-%:
	@$(MAKE) --no-print-directory e2e ONLY=$*

# Runs 30 real daemons, 27 of them observers. Needs about 4 GB of memory.
observers: build
	$(RUNNER) e2e observers

# Injects random faults into real daemons and verifies the history with the simulator's checker.
chaos: build
	CHAOS_SEED=$(SEED) CHAOS_MINUTES=$(or $(MINUTES),5) $(TEST) tests/EndToEnd --filter "FullyQualifiedName~Chaos" --logger "console;verbosity=detailed"

# Fuzzes every input for MINUTES each (default 1). SEED replays one run.
fuzz: build
	for tests in Pryv.Consensus.Tests Pryvd.Core.Tests Pryvd.Tests; do \
	  FUZZ_SEED=$(SEED) FUZZ_SECONDS=$$(( $(or $(MINUTES),1) * 60 )) $(TEST) tests/$$tests --filter Category=Fuzz || exit 1; \
	done

# Simulates clusters until interrupted, in batches of 100,000 seeds.
sim-long: build
	first=1; while SIM_FIRST=$$first SIM_SEEDS=100000 $(TEST) tests/Simulation --filter FullyQualifiedName~Clusters_keep; do first=$$((first + 100000)); done

# Benchmarks pryvd and etcd in the same run: make bench ARGS="--pairs 1 --only write-64"
# The same with Nomad, which requires root: make bench ARGS="nomad --pairs 1 --only failover"
# ARGS=compose compares with docker compose on booted machines. It requires root, and MADE=1 reuses the package.
bench: $(if $(filter compose,$(firstword $(ARGS))),,publish)
ifeq ($(firstword $(ARGS)),nomad)
	python3 tests/Benchmarks/Nomad/compare.py $(wordlist 2,$(words $(ARGS)),$(ARGS))
else ifeq ($(firstword $(ARGS)),compose)
	$(MAKE) --no-print-directory new-packages
	$(PREPARE) bare images
	tests/docker.sh $(abspath out/docker)
	PRYVD_MACHINES=$(abspath $(MACHINES)) tests/Benchmarks/Compose/compare.py $(wordlist 2,$(words $(ARGS)),$(ARGS))
else ifeq ($(firstword $(ARGS)),mirror)
	$(PREPARE) apps
	PRYVD=$(OUT)/publish/pryvd tests/Benchmarks/Mirror/compare.py $(wordlist 2,$(words $(ARGS)),$(ARGS))
else ifeq ($(firstword $(ARGS)),distances)
	$(PREPARE) apps images released
	rm -rf $(OUT)/released-mirror; mkdir $(OUT)/released-mirror; git archive fb48e45b | tar -x -C $(OUT)/released-mirror
	cd $(OUT)/released-mirror; $(COMPILER) publish src/pryvd/MirrorProgram --nologo -v quiet -c Release -r $(RUNTIME) -o out -p:CppCompilerAndLinker=gcc
	cp $(MACHINES)/released/pryvd $(OUT)/released-mirror/out/
	PRYVD=$(OUT)/publish/pryvd RELEASED=$(OUT)/released-mirror/out/pryvd tests/Benchmarks/Mirror/distances.py $(wordlist 2,$(words $(ARGS)),$(ARGS))
else ifneq ($(filter pauses visitors,$(firstword $(ARGS))),)
	PRYVD=$(OUT)/publish/pryvd tests/Benchmarks/Mirror/$(firstword $(ARGS)).py $(wordlist 2,$(words $(ARGS)),$(ARGS))
else ifeq ($(firstword $(ARGS)),mariadb)
	tests/releases.sh $(OUT)/releases 0.8
	PRYVD=$(OUT)/publish/pryvd tests/Benchmarks/Mirror/mariadb.py $(OUT)/releases/0.8/pryvd $(wordlist 2,$(words $(ARGS)),$(ARGS))
else ifeq ($(firstword $(ARGS)),costs)
	PRYVD=$(OUT)/publish/pryvd tests/Benchmarks/Costs/costs.py $(wordlist 2,$(words $(ARGS)),$(ARGS))
else ifeq ($(firstword $(ARGS)),commands)
	PRYVD=$(OUT)/publish/pryvd tests/Benchmarks/Commands/compare.py $(wordlist 2,$(words $(ARGS)),$(ARGS))
else ifeq ($(firstword $(ARGS)),survey)
	PRYVD=$(OUT)/publish/pryvd tests/Benchmarks/Commands/survey.py $(wordlist 2,$(words $(ARGS)),$(ARGS))
else ifeq ($(firstword $(ARGS)),proxy)
	PRYVD=$(OUT)/publish/pryvd tests/Benchmarks/Proxy/compare.py $(wordlist 2,$(words $(ARGS)),$(ARGS))
else ifeq ($(ARGS),patroni)
	for product in patroni patroni-fast pryvd; do PRYVD=$(OUT)/publish/pryvd tests/postgres/patroni.py $$product || exit; done
else
	@if [ "$$(id -u)" = 0 ]; then bash tests/install-etcd.sh; fi
	dotnet run -c Release --project tests/Benchmarks -- $(ARGS)
endif

clean:
	git clean -xdfq -e '*.user'
