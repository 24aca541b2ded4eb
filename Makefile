# make run and make test are all that a newcomer needs.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# T is the duration of each fuzz target in "make fuzz".
T ?= 30s
# N is the number of operations in "make model". The slower broker model gets a tenth of them.
N ?= 100000
# FOR is the duration of "make faults" and "make chaos". SEED repeats a run; 0 picks a new seed.
# CHAOS has further flags, such as -chaos.only=N02,N06 and -chaos.keep=/tmp/run. PERF=1 enforces its speed bounds.
FOR ?= 10m
SEED ?= 0
# FAULTS_FOR is the duration of the in-process faults, which "make chaos" runs before the faults of real processes.
FAULTS_FOR ?= $(FOR)
# TRIES is how often "make chaos" sends a message to a queue that is starting to hibernate.
TRIES ?= 10000
# P is the number of the main module's packages that are tested at once; e2e runs half as many beside them. Most packages run
# clusters of three nodes, whose requests time out if they get too little CPU time, so the default is one package for each core.
P ?= $(shell nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)
# LONGEST are the packages that "make test" starts first, so that the others run while these wait.
LONGEST := ./cmd/dms ./mapping ./deploy/backup ./mapping/coordinator ./deploy/node ./deploy/engine ./tenancy/accounts

# RELEASE is the last released commit, from which CI tests the upgrade.
RELEASE := a3413859f1855e3837b15a9e2642ce3071b97dab
# TAGS are the build tags of all test tiers; see deploy/docs/development/testing.md.
TAGS := compat,recorded,durability,soak,chaos,perf
# An older Go downloads the toolchain that go.mod names, also where a distribution has turned that off.
export GOTOOLCHAIN := auto
# The binary, the tests and the programs that tests build use the same settings, and so share one build cache.
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out -trimpath,$(shell go env GOFLAGS 2>/dev/null)) -trimpath
test-race sample-race soak-race: export CGO_ENABLED := 1
GOTEST := go test -vet=off -count=1 -shuffle=on -timeout 20m
# CONCURRENT are the packages of "make test-race". "make soak-race" runs the race detector on the others.
CONCURRENT := ./facade ./facade/middleware ./tenancy/base/ratelimit ./facade/rest/live ./mapping ./mapping/consumers ./tenancy/storage/control ./mapping/coordinator/... \
	./mapping/backup ./mapping/browse/... ./mapping/delay ./mapping/forward ./mapping/journal ./mapping/push ./mapping/store ./monitor/... ./tenancy/storage/jsclient

# RACE has the race detector watch all code but the engine's, which has a harmless race (deploy/engine/testdata/race.supp),
# and three libraries that would spend a quarter of the tests' time in it. What JSON does to our values is seen in reflect.
# Without intrinsics the detector still hears of their atomic operations, and reports nothing that these order.
# Nothing is inlined into them (-l), since crypto/subtle panics where it has no intrinsics.
UNWATCHED := -race=false -d=ssa/intrinsics/off -l
RACE := -race -gcflags='github.com/nats-io/nats-server/v2/server=$(UNWATCHED)' -gcflags='encoding/json=$(UNWATCHED)' \
	-gcflags=compress/flate=-race=false -gcflags=crypto/internal/fips140/edwards25519/...=-race=false

LDFLAGS := -s -w
# The end-to-end tests are a module of their own, in a folder that may be absent.
SOURCES := cmd deploy facade mapping monitor tenancy $(wildcard e2e)
MODULES := . $(patsubst %/go.mod,%,$(wildcard e2e/go.mod))
LINTED := $(MODULES) $(wildcard e2e/goclients) deploy/examples/tutorial/go

.PHONY: help
help:
	@awk 'BEGIN {FS = ":.*## "} /^[a-z0-9-]+:.*## / {printf "  make %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
	@echo "The other targets are listed in deploy/docs/development/testing.md."

.PHONY: tools
tools:
	@command -v go >/dev/null || { echo "Go is missing: install Go $$(awk '$$1 == "go" {print $$2}' go.mod) or newer from https://go.dev/dl"; exit 1; }

.PHONY: packages
packages:
	@.ci/packages

.PHONY: build
build: tools $(if $(shell command -v npm),console) ## Build bin/dms (with the console if Node is installed)
	go build -buildvcs=auto -ldflags '$(LDFLAGS)' -o bin/dms ./cmd/dms

PREFIX ?= /usr/local
BIN ?= bin/dms

.PHONY: install
install: build files ## Install the binary, man page and systemd units (make install PREFIX=/usr DESTDIR=/tmp/root)

.PHONY: files
files:
	@install -D -m 755 $(BIN) "$(DESTDIR)$(PREFIX)/bin/dms"
	@install -D -m 644 deploy/dms.example.yaml "$(DESTDIR)$(PREFIX)/share/doc/dms/dms.example.yaml"
	@mkdir -p "$(DESTDIR)$(PREFIX)/share/man/man1" "$(DESTDIR)$(PREFIX)/lib/systemd/system"
	@gzip -9nc deploy/package/dms.1 > "$(DESTDIR)$(PREFIX)/share/man/man1/dms.1.gz"
	@for unit in dms.service dms-follow.service; do \
		sed 's|/usr/bin|$(PREFIX)/bin|' deploy/package/$$unit > "$(DESTDIR)$(PREFIX)/lib/systemd/system/$$unit"; \
	done

# VERSION is the first in the changelog.
VERSION ?= $(shell sed -n 's/^## //p' deploy/docs/CHANGELOG.md | head -1)

.PHONY: release
release: tools console
	deploy/package/build $(VERSION) dist

.PHONY: run
run: build ## Run the whole service on this machine, with its data in ./.dms
	@exec bin/dms dev

# A pipeline tests both modules concurrently; unlike a background job, it stops on Ctrl-C.
# All code and tests are compiled first, so that the compiler does not starve the clusters of running tests.
# GOGC saves CPU time in the compiler and the linker. The tests keep the default, because their heaps would grow to gigabytes.
.PHONY: test
test: export GOFLAGS += '-toolexec=env GOGC=400'
test: tools ## Run the unit, cluster and API tests (needs only Go)
	@for m in $(MODULES); do go list -C $$m -buildvcs=false -export -test ./... >/dev/null; done
	@exec 3>&1; { [ ! -f e2e/go.mod ] || (cd e2e && ../.ci/in-memory $(GOTEST) -p $$((($(P) + 1) / 2)) ./api . ./...); } >&3 | .ci/in-memory $(GOTEST) -p $(P) $(LONGEST) ./...

.PHONY: check
check: lint-go ci-selftest lint-js lint-java lint-python lint-rust console-test ## Run the linters and the console's unit tests

.PHONY: test-race
test-race: tools ## Run the race detector on the concurrent packages (needs gcc)
	@.ci/packages --check race
	@.ci/in-memory $(GOTEST) $(RACE) -p 2 $(CONCURRENT)

.PHONY: test-compat
test-compat: tools ## Test with third-party programs: SQS clients, curl, Prometheus
	@.ci/packages --check compat
	@.ci/tier compat

.PHONY: test-recorded
test-recorded: tools
	@.ci/tier recorded

.PHONY: test-browser
test-browser: browser build ## Run the console's acceptance tests in Chromium
	cd $(CONSOLE) && node e2e/run.mjs acceptance.test figures.test queues.test operations.test consumer.test forms.test plainhttp.test health.test firstday.test oidc.test sharing.test schedule.test truth.test words.test nodeloss.test friction.test attention.test operator.test scopedkey.test

.PHONY: test-durability
test-durability: tools ## Test power cuts, backups and upgrades with fixed seeds (needs root)
	@.ci/packages --check durability
	@SEED=$(if $(filter 0,$(SEED)),1,$(SEED)) .ci/tier durability

# The samples that .ci/run takes from the tiers. Each fails if a test or package that it names is gone.
RACE_SAMPLE := ./facade/middleware ./tenancy/base/ratelimit ./facade/rest/live ./mapping/consumers ./mapping/delay \
	./mapping/coordinator/peer ./mapping/coordinator/pull ./mapping/push ./monitor/webhook

.PHONY: sample-upgrade sample-durability sample-soak sample-compat sample-race sample-browser
sample-upgrade: tools
	@TESTS='TestTheDataOfAReleaseIsOpenedWhole TestNodesOfAReleaseAreReplacedUnderLoad TestTheBackupOfAReleaseIsRestoredWhole' \
		.ci/tier durability -upgrade.from=$(RELEASE)
sample-durability: tools
	@.ci/packages --check durability
	@SEED=1 TESTS='TestAcknowledgedMessagesSurvive TestABackupUnderLoadBringsADestroyedClusterBack TestAFollowedSiteIsLost' .ci/tier durability
sample-soak: tools
	@TESTS=TestStreamsAcceptWritesSoonAfterLeaderFailure .ci/tier soak
sample-compat: tools
	@.ci/packages --check sample-compat
	@TESTS='TestSQSClientsInPython TestSNSClientsInPython TestJavaSDK2 TestDocCommandsProduceTheDocumentedOutput' .ci/tier compat
sample-race: tools
	@.ci/packages --check race
	@for p in $(RACE_SAMPLE); do ls $$p/*_test.go >/dev/null; done
	@.ci/in-memory $(GOTEST) $(RACE) -p 2 $(RACE_SAMPLE)
sample-browser: browser build
	cd $(CONSOLE) && node e2e/run.mjs queues.test

# The directories of the soak tier's parts. soak-other runs all remaining directories.
DIRS.soak-outage := e2e/outage|e2e/siteloss
DIRS.soak-faults := e2e/(chaos|faults|mutation)
DIRS.soak-noisy := e2e/noisy
DIRS.soak-load := e2e/(cluster|overload|scale)
DIRS.soak-release := e2e/(balancer|release)
SOAK_BY_DIR := soak-outage soak-faults soak-noisy soak-load soak-release
SOAK_GO := $(SOAK_BY_DIR) soak-model-1 soak-model-2 soak-other
# PARTS are the targets that "make soak" runs. With ONLY, it runs the soak tier in the matching directories.
PARTS ?= $(if $(ONLY),soak-go,test-race test-compat test-browser test-durability $(SOAK_GO) soak-guest soak-race console-soak)

.PHONY: soak
soak: tools ## Run all tests that CI omits or samples (needs root; make soak PARTS="test-race soak-outage")
	@$(if $(filter file,$(origin PARTS)),.ci/packages --check)
	@. .ci/parts; for name in $(PARTS); do part $$name; done; finish

.PHONY: soak-go soak-guest soak-race $(SOAK_GO)
soak-go:
	@SEED=$(SEED) .ci/tier soak
$(SOAK_BY_DIR):
	@.ci/packages --check durability $(if $(filter soak-release,$@),soak kubernetes) $(if $(filter soak-outage,$@),s3)
	@SEED=$(SEED) ONLY='$(DIRS.$@)' .ci/tier soak
soak-model-1 soak-model-2: soak-model-%:
	@ONLY=mapping/modeltest SHARD=$*/2 .ci/tier soak
soak-other:
	@.ci/packages --check rabbitmq
	@EXCEPT='$(subst | ,|,$(foreach p,$(SOAK_BY_DIR),$(DIRS.$p)|))mapping/modeltest' .ci/tier soak
soak-guest: tools console
	@.ci/packages --check guest
	@e2e/guest/run $(RELEASE) $(SCENARIOS)
# mapping/groupstate has no goroutines, and most of e2e tests a binary that is built without the race detector.
# deploy/engine accesses private state of nats-server, so the detector watches the server there, too.
soak-race:
	@.ci/in-memory $(GOTEST) $(RACE) -p 2 $$(go list ./... | grep -vxF "$$(go list $(CONCURRENT) ./mapping/groupstate ./deploy/engine/...)")
	@GORACE=suppressions=$(CURDIR)/deploy/engine/testdata/race.supp $(GOTEST) -race -tags soak ./deploy/engine/...
	@cd e2e && ../.ci/in-memory $(GOTEST) $(RACE) -p 2 ./api ./outage
	@cd e2e && $(GOTEST) $(RACE) -tags soak -run 'TheIsolationMatrixOnThreeNodes|ManyClientsRecordAtOnce' . ./history
	@cd e2e && $(GOTEST) $(RACE) -p 1 -tags durability ./workload ./faults

.PHONY: perf
perf: browser build
	@failed=0; .ci/tier perf -parallel 1 || failed=1; \
	cd $(CONSOLE) && DMS_PERF=1 node e2e/run.mjs acceptance console.test || failed=1; \
	exit $$failed

.PHONY: lint-go
lint-go: vet vet-darwin staticcheck

.PHONY: vet
vet: tools
	@out=$$(find $(SOURCES) -name node_modules -prune -o -name '*.go' -exec gofmt -l {} +); [ -z "$$out" ] || { echo "not formatted:"; echo "$$out"; exit 1; }
	@for m in $(LINTED); do (cd $$m && go vet -tags $(TAGS) ./...); done

.PHONY: vet-darwin
vet-darwin: tools
	@GOOS=darwin GOARCH=arm64 go vet ./cmd/dms ./deploy/disk ./deploy/engine

.PHONY: staticcheck
staticcheck: tools
	@go build -o bin/staticcheck honnef.co/go/tools/cmd/staticcheck
	@for m in $(LINTED); do (cd $$m && GOGC=400 $(CURDIR)/bin/staticcheck -tags $(TAGS) ./...); done

.PHONY: ci-selftest
ci-selftest: tools
	@.ci/selftest

.PHONY: lint-js
lint-js: console
	@.ci/lint-js

.PHONY: lint-java lint-python
lint-java lint-python:
	@.ci/packages --check lint
	@.ci/$@

.PHONY: lint-rust
lint-rust:
	@.ci/packages --check lint
	@.ci/cargo fmt --check
	@.ci/cargo clippy --quiet -- --deny warnings

# Two parts of "make test": the model sample, and the check that the fault tests' source patches still apply.
.PHONY: sample overlays
sample:
	$(GOTEST) ./mapping/modeltest
overlays:
	cd e2e && $(GOTEST) -run ChangedBuildsDiffer ./faults ./chaos ./cluster ./mutation

.PHONY: e2e
e2e: tools
	@.ci/packages --check
	cd e2e && $(GOTEST) -p 1 -tags compat,durability,soak ./...

.PHONY: rehearsal
rehearsal: tools
	@.ci/packages --check durability soak
	@ONLY=e2e/release .ci/tier soak -v

.PHONY: fuzz
fuzz: tools
	@for m in $(MODULES); do (cd $$m; \
		go list -f '{{.Dir}}' ./... | while read -r dir; do \
			{ grep -hoE '^func Fuzz[A-Za-z0-9_]+' "$$dir"/*_test.go 2>/dev/null || true; } | sed 's/^func //' | while read -r target; do \
				echo "$$target in $${dir#$(CURDIR)/}"; \
				(cd "$$dir" && go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(T) -fuzzminimizetime 100x . </dev/null); \
			done; \
		done); \
	done

.PHONY: model
model: tools
	go test -count=1 -timeout 24h -v -tags soak -run 'TestAPIModel$$|TestTargetModel$$' ./mapping/modeltest -model.n $(N)
	go test -count=1 -timeout 24h -v -tags soak -run 'FollowsTheReference$$' ./mapping/modeltest -model.n $$(($(N) / 10)) -model.worlds 64 -rapid.steps 400

FAULTS = go test -count=1 -v -timeout 24h -tags durability -run HistoryUnderFaults ./faults -faults.for=$(FAULTS_FOR) -faults.seed=$(SEED)

.PHONY: faults
faults: tools
	cd e2e && $(FAULTS)

.PHONY: chaos
chaos: tools
	@.ci/packages --check durability
	failed=0; go test -count=1 -v -timeout 24h -run NoMessageIsLostDuringHibernation ./mapping -sleep.tries=$(TRIES) || failed=1; \
	cd e2e; $(FAULTS) || failed=1; \
	go test -count=1 -v -timeout 24h -tags 'chaos $(if $(PERF),perf)' ./chaos -chaos.for=$(FOR) -chaos.seed=$(SEED) -chaos.book $(CHAOS) || failed=1; \
	exit $$failed

# A thread in a delayed fsync keeps its scheduler slot for several milliseconds, so three servers in one process need spare slots.
.PHONY: bench
bench: tools ## Compare REST with bare JetStream in one run (make bench ONLY="send 10"); FSYNC=40ms delays every fsync
	cd e2e && $(if $(FSYNC),GOMAXPROCS=16) go run ./bench $(if $(ONLY),-only "$(ONLY)") $(if $(FSYNC),-fsync "$(FSYNC)") $(if $(CPUPROFILE),-cpuprofile "$(abspath $(CPUPROFILE))")

.PHONY: bench-rabbitmq
bench-rabbitmq: tools
	@.ci/packages --check rabbitmq
	cd e2e && go run ./rabbitmq -only "$(ONLY)"

.PHONY: bench-java
bench-java: tools
	cd e2e && go test -tags compat -run '^$$' -bench SDKs -benchtime 20000x -count 3 ./clients

FACTOR ?= 10
.PHONY: bench-features
bench-features: tools
	cd e2e && go run ./sweep -factor $(FACTOR) -only "$(ONLY)"

ROUNDS ?= 21
.PHONY: bench-builds
bench-builds: tools
	cd e2e && go run ./rabbitmq -against "$$(git rev-parse --verify -q '$(AGAINST)^{commit}' || echo '$(abspath $(AGAINST))')" -rounds $(ROUNDS) -each 1s -only "$(ONLY)"

QUEUES ?= 1000
AWAKE ?= 0
NODES ?= 3
OLD ?= 0
CALLERS ?= 64
SLEEP ?= 24h
MESSAGES ?= 1000000
BODY ?= 100
SAMPLE ?= 200000
MEMORY_MIB ?= 0

.PHONY: scale
scale: tools
	cd e2e && go run ./scale -queues $(QUEUES) -awake $(AWAKE) -nodes $(NODES) -old $(OLD) -callers $(CALLERS) -sleep $(SLEEP) \
		-traffic $(FOR) $(if $(KILL),-kill)

.PHONY: backlog
backlog: tools
	cd e2e && go run ./scale -queues $(QUEUES) -nodes $(NODES) -backlog $(MESSAGES) -body $(BODY) $(if $(PHASES),-phases "$(PHASES)") \
		-sample $(SAMPLE) -memory $(MEMORY_MIB) -folder "$(abspath $(FOLDER))"

.PHONY: microbench
microbench: tools
	go test -run '^$$' -bench . -benchmem -count 10 ./...

.PHONY: golden
golden: tools ## Regenerate golden files and reference pages; review the diff before committing
	@go list -f '{{.Dir}}' ./... | while read -r dir; do \
		if grep -qs 'flag.Bool("update"' "$$dir"/*_test.go; then (cd "$$dir" && go test -count=1 . -update </dev/null); fi; \
	done
	cd e2e && go test -count=1 ./wronginput -update
	git status --short -- '*.golden' deploy/docs/reference deploy/package/dms.1

.PHONY: vuln
vuln: tools
	go tool govulncheck ./...

# The web console is built by npm. Without Node the service is built without it and says so.
CONSOLE := facade/console/ui
CONSOLE_SOURCES := $(shell find $(CONSOLE) \( -name node_modules -o -name e2e -o -name screenshots -o -name schema.d.ts \) -prune -o -type f -print) facade/openapi.yaml

.PHONY: console
console: facade/console/dist/index.html

facade/console/dist/index.html: $(CONSOLE_SOURCES)
	@command -v npm >/dev/null || { echo "Node is missing: install Node 20.19 or newer from https://nodejs.org to build the console"; exit 1; }
	@cd $(CONSOLE) && { [ node_modules/.package-lock.json -nt package-lock.json ] || npm ci --no-audit --no-fund --loglevel=error; }
	cd $(CONSOLE) && npm run --silent build

.PHONY: browser
browser:
	@.ci/packages --check browser

.PHONY: console-test
console-test: console
	cd $(CONSOLE) && npm run --silent test

.PHONY: console-soak
console-soak: browser build
	cd $(CONSOLE) && node e2e/reproducible.mjs
	cd $(CONSOLE) && node e2e/run.mjs acceptance-long.test console.test

.PHONY: e2e-console
e2e-console: browser build
	cd $(CONSOLE) && node e2e/run.mjs

.PHONY: screenshots
screenshots: browser build
	cd $(CONSOLE) && node e2e/shots.mjs screenshots
