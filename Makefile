# Redwing. `make help` lists the targets.
GO        ?= go
VERSION   ?= $(shell git describe --tags --always 2>/dev/null || echo dev)
LDFLAGS   := -s -w -X github.com/redwingdb/redwing/internal/node.Version=$(VERSION)
FUZZTIME  ?= 10s
PACKAGES  := ./...
# Programs, tests and checks share compiled packages, as long as these are the same for all. Only
# the race detector needs cgo.
export CGO_ENABLED ?= 0
export GOFLAGS += -trimpath
# The tests of whole nodes run after the others and one package at a time: times count there, and
# two of them at once starve each other on a machine with two processors. They build the programs
# that they run, which the cache of go test does not know: hence -count=1.
WHOLE     := ./test/cluster ./test/ctl ./test/docs ./test/hostile ./test/memory ./test/nemesis ./test/replicas ./test/web
UNITS     = $$($(GO) list $(PACKAGES) | grep -vFx "$$($(GO) list $(WHOLE))")
AT_ONCE   ?= $$(($$(getconf _NPROCESSORS_ONLN) + 2))

.DEFAULT_GOAL := build
.PHONY: help build dev dev-down test test-long test-arm64 qemu nemesis race lint fuzz bench bench-types bench-scripts bench-moves bench-faults bench-idle fmt image redis trivial

help: ## list the targets
	@grep -E '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/^([a-z0-9-]+):.*## /  \1\t/' | expand -t 14

build: ## build bin/redwing, the server, and bin/clusterctl
	CGO_ENABLED=0 $(GO) build -ldflags '$(LDFLAGS)' -o bin/redwing ./cmd/node
	@ln -sf redwing bin/redwing-server
	CGO_ENABLED=0 $(GO) build -ldflags '$(LDFLAGS)' -o bin/clusterctl ./cmd/clusterctl

dev: build ## start a local cluster of 3 primaries and 3 replicas in the background
	bin/clusterctl dev up

dev-down: build ## stop the local cluster and remove its data
	bin/clusterctl dev down

# Many tests of the units wait, so more of them run at once than a small machine has processors.
test: redis build ## run the tests (installs redis-server where it can)
	$(GO) test -short -timeout 10m -p $(AT_ONCE) $(UNITS)
	$(GO) test -short -timeout 10m -count=1 -p 1 $(WHOLE)

test-long: redis build ## run the tests with all their seeds and rounds
	$(GO) test -timeout 60m $(UNITS)
	$(GO) test -timeout 60m -count=1 -p 1 $(WHOLE)

MINUTES   ?= 10
nemesis: ## play random faults against real nodes: SEED= MINUTES= ROUNDS= MODE=async|sync PERSISTENCE=rdb|everysec|always BIN=folder MUTANT=name
	$(GO) test -count=1 -timeout 0 -v -run TestNemesis ./test/nemesis -nemesis.seed=$(or $(SEED),0) -nemesis.minutes=$(MINUTES) \
	  -nemesis.rounds=$(or $(ROUNDS),0) -nemesis.mode=$(MODE) -nemesis.persistence=$(PERSISTENCE) -nemesis.bin=$(abspath $(BIN)) -nemesis.mutant=$(MUTANT)

ARM64     ?= $(UNITS)
test-arm64: redis qemu ## run the unit tests for arm64 under qemu-user, ARM64=./internal/lua/...
	GOARCH=arm64 $(GO) test -short -timeout 60m -exec qemu-aarch64 $(ARM64)

# These take six minutes with the race detector. test/ctl and test/nemesis run clusters under it too.
RACE_SKIP ?= ./internal/sim ./test/cluster ./test/web
race: export CGO_ENABLED = 1
race: redis build ## run most tests with the race detector and checked arenas; all with RACE_SKIP=
	$(GO) test -short -race -tags arenacheck -timeout 30m $$($(GO) list $(PACKAGES) | grep -vFx "$$($(GO) list $(WHOLE) $(RACE_SKIP))")
	$(GO) test -short -race -tags arenacheck -timeout 30m -count=1 -p 1 $(filter-out $(RACE_SKIP),$(WHOLE))

lint: ## gofmt, go vet, staticcheck, go mod tidy
	@out=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$out" ]; then echo "gofmt:"; echo "$$out"; exit 1; fi
	$(GO) vet $(PACKAGES)
	$(GO) vet -tags arenacheck $(PACKAGES)
	GOOS=darwin $(GO) build $(PACKAGES)
	$(GO) tool staticcheck $(PACKAGES)
	$(GO) mod tidy -diff

fuzz: ## run every fuzz target for FUZZTIME (default 10s)
	@for pkg in $$($(GO) list $(PACKAGES)); do \
	  for target in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz'); do \
	    echo "$$pkg $$target"; \
	    $(GO) test -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) $$pkg || exit 1; \
	  done; \
	done

bench: redis build trivial ## compare bin/redwing with redis-server side by side, BENCH='-quick -only GET'
	$(GO) run ./bench -trivial bin/trivial $(BENCH)

bench-types: redis build trivial ## compare what each type of value costs, BENCH='-quick -only CPU'
	$(GO) run ./bench -types -trivial bin/trivial $(BENCH)

bench-scripts: redis build ## compare what Lua scripts cost, BENCH='-quick -only P16'
	$(GO) run ./bench -scripts $(BENCH)

bench-faults: build ## measure what clients notice when nodes fail, BENCH='-quick -only kill,cut'
	$(GO) run ./bench/faults $(BENCH)

bench-moves: redis build ## compare how slots move, BENCH='-quick -only redis-cli'
	$(GO) run ./bench -moves $(BENCH)

bench-idle: redis build ## compare what servers cost that nobody uses, BENCH='-only cluster'
	$(GO) run ./bench -idle $(BENCH)

# A server that stores nothing shows what the machine costs.
trivial:
	$(GO) build -o bin/trivial ./bench/trivial

# An image without a shell is built where the base cannot be had.
BASE      ?= busybox:musl
image: build ## build the container image redwing:dev
	@mkdir -p bin/links
	@for name in redwing-server redis-server valkey-server docker-entrypoint.sh docker-healthcheck; do ln -sf redwing bin/links/$$name; done
	@for name in redwing-cli redis-cli valkey-cli; do ln -sf clusterctl bin/links/$$name; done
	@base=$(BASE); \
	if [ $$base != scratch ] && ! docker image inspect $$base >/dev/null 2>&1 && ! timeout 60 docker pull -q $$base; then \
	  echo "$$base cannot be had: the image gets no shell"; base=scratch; \
	fi; \
	docker build -t redwing:dev --build-arg BASE=$$base -f deploy/Dockerfile .

fmt: ## format the code
	gofmt -w $$(git ls-files '*.go')

# The tests ask the real redis-server how Redis behaves.
redis:
	@if command -v redis-server >/dev/null && command -v redis-cli >/dev/null && command -v redis-benchmark >/dev/null; then exit 0; fi; \
	if command -v apt-get >/dev/null && [ "$$(id -u)" = 0 ]; then \
	  apt-get update -qq && DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 apt-get install -y -qq redis-server redis-tools >/dev/null; \
	else \
	  echo "redis-server, redis-cli or redis-benchmark is missing: install the packages redis-server and redis-tools" >&2; exit 1; \
	fi

qemu:
	@if command -v qemu-aarch64 >/dev/null; then exit 0; fi; \
	if command -v apt-get >/dev/null && [ "$$(id -u)" = 0 ]; then \
	  apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends qemu-user >/dev/null; \
	else \
	  echo "qemu-aarch64 is missing: install the package qemu-user" >&2; exit 1; \
	fi
