// Package systemd tests the units of deploy/systemd under a real systemd with cgroup v2.
//
// `make suite NAME=systemd` builds a Debian root file system once. TestInDebian boots it in QEMU, by
// emulation and without a network. There the same test program runs TestUnits, which is also
// the Kafka broker. TestUnits installs users and units, so it is skipped on any other machine.
package systemd
