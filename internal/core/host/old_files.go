package host

import (
	"fmt"
	"slices"
	"time"
)

// MaxOldFiles limits the replaced join files of a host that work at the same time. There is more than
// one if a rotation is repeated before the worker has got its new file.
const MaxOldFiles = 4

// Files returns the host's current join file, and then the replaced ones that are not revoked.
func (h *Host) Files() []Host { return append([]Host{*h}, h.OldFiles...) }

// HasUser reports whether one of the host's join files logs in as the user.
func (h *Host) HasUser(user string) bool {
	return slices.ContainsFunc(h.Files(), func(f Host) bool { return f.User == user })
}

// Replacement says what becomes of the join files of a host when it gets a new one.
type Replacement struct {
	// Kept are in a grace period, which ends at their EndsAt.
	Kept    []Host
	Revoked []Host
}

// Replace decides about the files of h, when a file for newUser replaces them. No file works for longer than it would have.
func (h *Host) Replace(newUser string, grace time.Duration, now time.Time) (r Replacement) {
	end := now.Add(grace).Truncate(time.Second)
	for _, f := range h.Files() {
		f.OldFiles = nil
		if !f.Expired(end) {
			f.EndsAt = end
		}
		switch {
		case f.User == newUser: // with --user, the new file may only have another CA or address
		case f.Expired(now):
			r.Revoked = append(r.Revoked, f)
		default:
			r.Kept = append(r.Kept, f)
		}
	}
	return r
}

// OldFilesEnd returns when the last grace period of the host ends, or zero if it has no old files.
func (h *Host) OldFilesEnd() (end time.Time) {
	for _, f := range h.OldFiles {
		if f.EndsAt.After(end) {
			end = f.EndsAt
		}
	}
	return end
}

// overdueFile returns an old file that works beyond its grace period, or nil. That happens on a Kafka, whose users do not expire.
func (h *Host) overdueFile(now time.Time) *Host {
	for i := range h.OldFiles {
		if f := &h.OldFiles[i]; f.Certificate == "" && f.Expired(now) {
			return f
		}
	}
	return nil
}

// RotateCommand is like ReplaceCommand, for a host whose worker still uses its file.
func RotateCommand(name, cluster string) string {
	return fmt.Sprintf("belfry host add %[1]s --cluster %[2]s --replace --grace 24h > %[1]s.join", name, cluster)
}

// RevokeOldCommand returns the command that revokes the replaced join files of a host.
func RevokeOldCommand(name string) string { return "belfry host revoke-old " + name }
