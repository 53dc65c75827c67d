//go:build linux

package main

import (
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// lookEvery is how often stopLeftovers looks whether they have ended.
const lookEvery = 20 * time.Millisecond

// stopLeftovers ends all processes after the command has ended by itself. It returns the name of a background
// process that did not end in time, or "". A daemon does not count, because it only serves this machine.
func (p *process) stopLeftovers() string {
	name := p.awaitLeftovers(p.command.Wait)
	if name != "" {
		_ = unix.Kill(-1, unix.SIGTERM)
		_ = unix.Kill(-1, unix.SIGCONT)
		p.awaitLeftovers(p.command.Grace)
	}
	_ = unix.Kill(-1, unix.SIGKILL)
	return name
}

// awaitLeftovers waits until the command's session is empty, and otherwise returns the name of a process in it.
func (p *process) awaitLeftovers(most time.Duration) string {
	limit := time.Now().Add(most)
	for {
		name := programIn(p.pid)
		if name == "" || time.Now().After(limit) {
			return name
		}
		time.Sleep(lookEvery)
	}
}

// programIn returns the name of a process in a session, or "". A sleep does not count, because it has no work to lose.
func programIn(session int) string {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if own, _ := unix.Getsid(pid); own != session {
			continue
		}
		comm, _ := os.ReadFile("/proc/" + entry.Name() + "/comm")
		name := strings.TrimSpace(string(comm))
		if name != "" && name != "sleep" {
			return name
		}
	}
	return ""
}
