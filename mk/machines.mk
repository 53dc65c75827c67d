##@ Test in virtual machines

.PHONY: test-microvm
test-microvm:
	tools/microvm-parts bin/microvm
	BELFRY_TEST_MICROVM="$(CURDIR)/bin/microvm" BELFRY_TEST_VMM=$(or $(VMM),emulation) \
	  $(GO) test -count=1 -timeout 20m -v ./internal/worker/executor/microvm/

.PHONY: test-firecracker
test-firecracker:
	@test -w /dev/kvm || { echo "/dev/kvm is not there, or not for this user" >&2; exit 1; }
	@$(MAKE) test-microvm VMM=$(or $(VMM),firecracker)

.PHONY: test-systemd
test-systemd: build
	tools/microvm-parts bin/microvm
	tools/debian-root bin/systemd
	$(WITH_BINARY) BELFRY_TEST_SYSTEMD="$(CURDIR)/bin" $(GO) test -count=1 -timeout 30m -v ./test/e2e/systemd/

FAILURES ?= 20

.PHONY: test-disk
test-disk: build ## Fail the Nth write, sync and rename of the broker and of up, for FAILURES (20) values of N each; needs root.
	BELFRY_FAILURES=$$((5 * $(FAILURES))) $(GO) test -count=1 -timeout 2h -run NthCallFails ./internal/kafka/broker/
	$(WITH_BINARY) BELFRY_FAILURES=$(FAILURES) $(GO) test -count=1 -timeout 2h ./test/faults/disk/

.PHONY: test-vm
test-vm: build ## Pause a worker's machine and cut the power of up's, 20 times each; VM="-rounds 3 -seed 7" (apt: qemu-system-x86 e2fsprogs).
	tools/microvm-parts bin/microvm
	$(WITH_BINARY) BELFRY_TEST_VM="$(CURDIR)/bin/microvm" $(GO) test -count=1 -timeout 2h -v ./test/faults/vm/ $(VM)
