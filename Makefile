# `make` lists the everyday targets, `make help-all` more of them, and `make suite` the test suites.
# The targets are in mk/, by subject. This file has the settings that they share.

# The flags are part of SHELL, because make 3.81 of macOS ignores .SHELLFLAGS.
SHELL := /bin/bash -eu -o pipefail
.DEFAULT_GOAL := help

GO ?= go

# All go commands, also those that tests start, compile with the same flags, so that
# each package is compiled once, whichever clone it is in.
export GOFLAGS := $(filter-out -trimpath,$(shell $(GO) env GOFLAGS 2>/dev/null)) -trimpath

# Tools that take long to build are kept here, for all clones. .ci/run and test/e2e/compat use this folder too.
TOOLS := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/belfry

# The Kafka versions for test-kafka: the latest, and the last with ZooKeeper.
# Each needs a POM in test/harness/kafka/.
KAFKAS ?= 4.4.0 3.9.2

# Tests that start belfry use the binary of `build`.
WITH_BINARY := BELFRY_TEST_BINARY="$(CURDIR)/bin/belfry"
# Many tests wait for processes, so more of them run at a time than there are cores.
# go vet would analyse all dependencies again; `lint` runs its checks.
# The tests and the compiler have small heaps, so the default GOGC costs them a third of their time.
CACHED := env GOGC=400 $(GO) test -vet=off -p 4 -parallel 4 -timeout 30m
GOTEST := $(CACHED) -count=1

# Property tests get the same inputs in each run. The suite seeds draws new ones.
export RAPID_SEED ?= 1

# `make help-all` follows this order.
include mk/build.mk
include mk/check.mk
include mk/test.mk
include mk/coverage.mk
include mk/sim.mk
include mk/kafka.mk
include mk/faults.mk
include mk/monitoring.mk
include mk/programs.mk
include mk/machines.mk
include mk/containers.mk
include mk/kubernetes.mk
include mk/cluster.mk
include mk/bench.mk
include mk/help.mk
