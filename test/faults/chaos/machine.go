package main

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
)

// host is what the kernel counts: jiffies of processors, kB paged out, packets that TCP sent and
// sent again, and memory and disk in use in MB.
type host struct{ busy, all, written, sent, resent, memory, disk float64 }

func (l *lab) readHost() host {
	var h host
	stat, _ := os.ReadFile("/proc/stat") // zeros without it
	line, _, _ := strings.Cut(string(stat), "\n")
	for i, word := range strings.Fields(line) {
		h.all += number(word)
		if i != 4 && i != 5 { // idle, and waiting for disks
			h.busy += number(word)
		}
	}
	memory := counts("/proc/meminfo")
	h.memory = (memory["MemTotal:"] - memory["MemAvailable:"]) / 1024
	h.written = counts("/proc/vmstat")["pgpgout"]
	var disk syscall.Statfs_t
	if syscall.Statfs(l.dir, &disk) == nil {
		h.disk = float64(disk.Blocks-disk.Bfree) * float64(disk.Bsize) / (1 << 20)
	}
	for _, name := range members() {
		if own := l.hostOf(name); own != nil {
			tcp := tcpCounts(own)
			h.sent, h.resent = h.sent+tcp["OutSegs"], h.resent+tcp["RetransSegs"]
		}
	}
	return h
}

// counts reads a file of the kernel that has a name and a number on each line.
func counts(path string) map[string]float64 {
	all := map[string]float64{}
	text, _ := os.ReadFile(path) // none without it
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 1 {
			all[f[0]] = number(f[1])
		}
	}
	return all
}

// tcpCounts reads a host's counters of RFC 4022: a line of names, and one of numbers.
func tcpCounts(h *kafkatest.Host) map[string]float64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/snmp", h.Space)) // none without it
	all := map[string]float64{}
	if parts := strings.Split(string(text), "\nTcp:"); len(parts) == 3 {
		numbers := strings.Fields(parts[2])
		for i, name := range strings.Fields(parts[1]) {
			all[name] = number(numbers[i])
		}
	}
	return all
}

func (h host) since(before host, s *second) {
	s.CPU = 100 * (h.busy - before.busy) / max(1, h.all-before.all)
	s.Memory, s.Disk, s.Written = h.memory, h.disk, (h.written-before.written)/1024
	resent := h.resent - before.resent
	s.Resent = 100 * resent / max(1, resent+h.sent-before.sent)
}

// roundTrip returns the seconds that a packet takes from the second zone to the first broker and
// back, or that were waited for it.
func (l *lab) roundTrip(ctx context.Context) (seconds float64) {
	if l.apart != nil {
		return 0
	}
	_ = l.hostOf("worker-2").Do(func() { // 0 if the host cannot be entered
		begun := time.Now()
		testbed.Reachable(ctx, l.kafka.Host("broker-1").Address)
		seconds = time.Since(begun).Seconds()
	})
	return seconds
}

// lookUp returns the seconds that the name server takes for an address, and askLimit if
// it gives none.
func (l *lab) lookUp(ctx context.Context) float64 {
	if l.names == nil {
		return 0
	}
	r := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", l.names.conn.LocalAddr().String())
	}}
	begun := time.Now()
	if _, err := r.LookupNetIP(ctx, "ip4", probed); err != nil {
		return askLimit.Seconds()
	}
	return time.Since(begun).Seconds()
}

// clocksOff returns by how many whole seconds the worst clock of a member is wrong.
func (a *arm) clocksOff(ctx context.Context) (worst float64) {
	for _, name := range a.members() {
		header, _, _ := get(ctx, a.ports[name], "/healthz") // a member that is away has no clock
		if at, err := http.ParseTime(header.Get("Date")); err == nil {
			// The header has no fractions of a second.
			worst = max(worst, time.Since(at.Add(time.Second/2)).Abs().Truncate(time.Second).Seconds())
		}
	}
	return worst
}

// processes counts those of Kafka and of Belfry that live.
func (a *arm) processes() (n int) {
	for _, pid := range slices.AppendSeq(slices.Collect(maps.Values(a.lab.nodes())), maps.Keys(a.Site.Names())) {
		if _, err := os.Stat("/proc/" + strconv.Itoa(pid)); err == nil {
			n++
		}
	}
	return n
}
