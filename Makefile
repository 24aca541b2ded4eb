# make run and make test are all that a newcomer needs.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# T is how long each fuzz target runs in "make fuzz".
T ?= 30s
# N is how many operations "make model" compares, FOR how long "make faults" and "make
# chaos" run, SEED which choices they repeat; 0 makes new ones. CHAOS is further flags,
# such as -chaos.only=N02,N06 and -chaos.keep=/tmp/run.
N ?= 100000
FOR ?= 10m
SEED ?= 0
# TRIES is how often "make chaos" sends a message to a queue that is just falling asleep.
TRIES ?= 10000
# P is how many packages "make test" tests at once: those with clusters mostly wait.
P ?= 4

# SOAK are the packages whose tests take minutes each, or measure.
SOAK := dms/deploy/bench dms/deploy/outage dms/mapping/modeltest dms/e2e/chaos dms/e2e/faults dms/e2e/upgrade dms/e2e/celery dms/e2e/balancer dms/e2e/release dms/e2e/scale
# QUICK are the other packages of the module at hand.
QUICK = $$(go list ./... | grep -vxF $(addprefix -e ,$(SOAK)))
GOTEST := go test -vet=off -shuffle=on -timeout 15m
# TIMED is a test of deploy/engine that measures a pause, so nothing runs beside it.
TIMED := WhatADeadMemberLedTakesWritesSoon

# RACE has the race detector watch all code but the engine's, which has a harmless race (see deploy/engine/DESIGN.md),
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

.PHONY: help
help: ## List the targets
	@awk 'BEGIN {FS = ":.*## "} /^[a-z0-9-]+:.*## / {printf "  make %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: tools
tools:
	@command -v go >/dev/null || { echo "Go is missing: install Go $$(awk '$$1 == "go" {print $$2}' go.mod) or newer from https://go.dev/dl"; exit 1; }

.PHONY: packages
packages:
	@.ci/packages

.PHONY: build
build: tools $(if $(shell command -v npm),console) ## Build bin/dms, with the console where Node is
	CGO_ENABLED=0 go build -buildvcs=auto -trimpath -ldflags '$(LDFLAGS)' -o bin/dms ./cmd/dms

PREFIX ?= /usr/local
BIN ?= bin/dms

.PHONY: install
install: build files ## Install the binary, its manual and a unit for systemd (make install PREFIX=/usr DESTDIR=/tmp/root)

.PHONY: files
files:
	@install -D -m 755 $(BIN) "$(DESTDIR)$(PREFIX)/bin/dms"
	@install -D -m 644 deploy/dms.example.yaml "$(DESTDIR)$(PREFIX)/share/doc/dms/dms.example.yaml"
	@mkdir -p "$(DESTDIR)$(PREFIX)/share/man/man1" "$(DESTDIR)$(PREFIX)/lib/systemd/system"
	@gzip -9nc deploy/package/dms.1 > "$(DESTDIR)$(PREFIX)/share/man/man1/dms.1.gz"
	@sed 's|/usr/bin|$(PREFIX)/bin|' deploy/package/dms.service > "$(DESTDIR)$(PREFIX)/lib/systemd/system/dms.service"

# VERSION is the first in the changelog.
VERSION ?= $(shell sed -n 's/^## //p' deploy/docs/CHANGELOG.md | head -1)

.PHONY: release
release: tools console ## Build archives and Debian packages for amd64 and arm64 into dist
	deploy/package/build $(VERSION) dist

.PHONY: run
run: build ## Run the whole service on this machine, with its data in ./.dms
	@exec bin/dms dev

.PHONY: test
test: packages ## Check and test everything a change can break
	@$(MAKE) --no-print-directory -j2 console vet
	@$(MAKE) --no-print-directory -kj5 $(MODULES:%=test@%) sample overlays staticcheck console-test
	@$(GOTEST) -run $(TIMED) ./deploy/engine

.PHONY: sample overlays $(MODULES:%=test@%)
$(MODULES:%=test@%): test@%:
	@cd $* && $(GOTEST) -p $(P) -skip $(TIMED) $(QUICK)
sample:
	$(GOTEST) ./mapping/modeltest -run 'FollowsTheReference$$' -model.n 500
# The long suites plant faults into copies of the source, at places that must still be there.
overlays:
	$(if $(wildcard e2e/go.mod),cd e2e && DMS_CI_ROOT= $(GOTEST) -run ChangedBuildsDiffer ./faults ./chaos)

.PHONY: soak
soak: packages tools ## Test with the race detector, and at length: nodes, disks and networks fail, releases are upgraded
	@$(MAKE) --no-print-directory -kj1 $(MODULES:%=soak@%)

# Those of SOAK go one at a time, since they measure rates and pauses. The detector is left out where it cannot see
# a race of the service: mapping/line has no goroutines, wrong references test the reference, and most of e2e tests
# a program that is built without it.
.PHONY: soak@. soak@e2e
soak@.:
	@failed=0; \
	$(GOTEST) $(RACE) -p 2 -skip $(TIMED) $$(grep -vx dms/mapping/line <<<"$(QUICK)") || failed=1; \
	$(GOTEST) $(RACE) -run $(TIMED) ./deploy/engine || failed=1; \
	$(GOTEST) $(RACE) -p 1 -skip AWrongReferenceIsFound $(filter-out dms/e2e/%,$(SOAK)) || failed=1; \
	$(GOTEST) -run AWrongReferenceIsFound ./mapping/modeltest || failed=1; \
	exit $$failed
soak@e2e:
	@failed=0; cd e2e; \
	$(GOTEST) $(RACE) -run 'TheIsolationMatrix|ManyClientsRecordAtOnce' . ./history || failed=1; \
	$(GOTEST) $(RACE) -p 1 ./workload ./faults || failed=1; \
	$(GOTEST) -p 1 $(filter-out dms/e2e/faults,$(filter dms/e2e/%,$(SOAK))) || failed=1; \
	exit $$failed

.PHONY: check
check: vet staticcheck overlays ## Format, vet, staticcheck, and the rules of the house
	go test -count=1 -run 'Imports?|Layers|Doc' ./deploy

.PHONY: vet
vet: tools
	@out=$$(gofmt -l $(SOURCES)); [ -z "$$out" ] || { echo "not formatted:"; echo "$$out"; exit 1; }
	@for m in $(MODULES); do (cd $$m && go vet ./...); done

.PHONY: staticcheck
staticcheck: tools
	@go build -o bin/staticcheck honnef.co/go/tools/cmd/staticcheck
	@for m in $(MODULES); do (cd $$m && GOGC=400 $(CURDIR)/bin/staticcheck ./...); done

.PHONY: e2e
e2e: tools ## Test as a customer does: three nodes, HTTP only, faults included
	@[ -f e2e/go.mod ] || { echo "there is no e2e module"; exit 1; }
	cd e2e && go test $(RACE) -shuffle=on -count=1 -timeout 30m ./...

.PHONY: rehearsal
rehearsal: packages tools ## Do what the manual says, as root: install, grow to five nodes, back up, destroy and restore
	cd e2e && DMS_CI_ROOT=1 go test -count=1 -v -run AReleaseIsAllThatIsNeeded ./release

.PHONY: fuzz
fuzz: tools ## Run every fuzz target for T each (make fuzz T=30s)
	@for m in $(MODULES); do (cd $$m; \
		go list -f '{{.Dir}}' ./... | while read -r dir; do \
			{ grep -hoE '^func Fuzz[A-Za-z0-9_]+' "$$dir"/*_test.go 2>/dev/null || true; } | sed 's/^func //' | while read -r target; do \
				echo "$$target in $${dir#$(CURDIR)/}"; \
				(cd "$$dir" && go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(T) -fuzzminimizetime 100x . </dev/null); \
			done; \
		done); \
	done

.PHONY: model
model: tools ## Compare the service with its reference (make model N=100000)
	go test -count=1 -timeout 24h -v -run 'FollowsTheReference$$' ./mapping/modeltest -model.n $(N) -model.worlds 64 -rapid.steps 400

FAULTS = go test -count=1 -v -timeout 24h -run HistoryUnderFaults ./faults -faults.for=$(FOR) -faults.seed=$(SEED)

.PHONY: faults
faults: tools ## Record and judge histories under faults (make faults FOR=10m SEED=7)
	cd e2e && $(FAULTS)

.PHONY: chaos
chaos: packages tools ## The same and real nodes, disks and networks, as root; fills e2e/LEDGER.md
	failed=0; go test -count=1 -v -timeout 24h -run NothingIsLostWhereAQueueFallsAsleep ./mapping -sleep.tries=$(TRIES) || failed=1; \
	cd e2e; $(FAULTS) || failed=1; \
	go test -count=1 -v -timeout 24h ./chaos -chaos.for=$(FOR) -chaos.seed=$(SEED) -chaos.book $(CHAOS) || failed=1; \
	exit $$failed

.PHONY: bench
bench: tools ## Compare REST with bare JetStream in one run (make bench ONLY="send 10")
	go run ./deploy/bench $(if $(ONLY),-only "$(ONLY)")

QUEUES ?= 1000
AWAKE ?= 100
NODES ?= 3
OLD ?= 0
CALLERS ?= 64
SLEEP ?= 24h
MESSAGES ?= 1000000

.PHONY: scale
scale: tools ## Measure what many queues cost, and their pause when a node dies (make scale QUEUES=10000 AWAKE=1000)
	cd e2e && go run ./scale -queues $(QUEUES) -awake $(AWAKE) -nodes $(NODES) -old $(OLD) -callers $(CALLERS) -sleep $(SLEEP)

.PHONY: backlog
backlog: tools ## Measure what waiting messages cost (make backlog MESSAGES=10000000 QUEUES=1000)
	cd e2e && go run ./scale -queues $(QUEUES) -nodes $(NODES) -backlog $(MESSAGES)

.PHONY: microbench
microbench: tools ## Run the benchmarks of single functions, ten times each, for benchstat
	go test -run '^$$' -bench . -benchmem -count 10 ./...

.PHONY: golden
golden: tools ## Write the golden files anew; look at the difference before you commit it
	@go list -f '{{.Dir}}' ./... | while read -r dir; do \
		if grep -qs 'flag.Bool("update"' "$$dir"/*_test.go; then (cd "$$dir" && go test -count=1 . -update </dev/null); fi; \
	done
	git status --short -- '*.golden'

.PHONY: vuln
vuln: tools ## Look for known vulnerabilities in what is linked (needs the network)
	go tool govulncheck ./...

# The web console is built by npm. Without Node the service is built without it and says so.
CONSOLE := facade/console/ui
CONSOLE_SOURCES := $(shell find $(CONSOLE) \( -name node_modules -o -name e2e -o -name screenshots -o -name schema.d.ts \) -prune -o -type f -print) facade/openapi.yaml

.PHONY: console
console: facade/console/dist/index.html ## Build the web console, which the next "make build" embeds

facade/console/dist/index.html: $(CONSOLE_SOURCES)
	@command -v npm >/dev/null || { echo "Node is missing: install Node 20.19 or newer from https://nodejs.org to build the console"; exit 1; }
	@cd $(CONSOLE) && { [ node_modules/.package-lock.json -nt package-lock.json ] || npm ci --no-audit --no-fund --loglevel=error; }
	cd $(CONSOLE) && npm run --silent build

.PHONY: console-test
console-test: packages console ## Test the code of the console
	cd $(CONSOLE) && npm run --silent test

.PHONY: console-soak
console-soak: packages console ## Test what the console has to do, with Chromium, and that two builds are the same to the bit
	cd $(CONSOLE) && node e2e/reproducible.mjs
	$(MAKE) --no-print-directory build
	cd $(CONSOLE) && node e2e/run.mjs acceptance.test figures.test

.PHONY: e2e-console
e2e-console: packages console ## Drive the console with Chromium against the real binary, all of it
	$(MAKE) --no-print-directory build
	cd $(CONSOLE) && node e2e/run.mjs

.PHONY: screenshots
screenshots: packages console ## Take the pictures of the console that the README shows anew
	$(MAKE) --no-print-directory build
	cd $(CONSOLE) && node e2e/shots.mjs screenshots
