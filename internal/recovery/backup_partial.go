package recovery

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/kafka/broker/archive"
)

// A backup is written to FILE.partial-NUMBER, which stays locked meanwhile. The copy of the history has that name with historySuffix.
const partialInfix, historySuffix = ".partial-", "-history"

// newPartial creates a private file beside file, and removes those that killed backups have left there.
func newPartial(file string) (f *os.File, remove func(), err error) {
	dir := filepath.Dir(file)
	entries, _ := os.ReadDir(dir) // a folder that cannot be listed may still be written
	isPartial := regexp.MustCompile(regexp.QuoteMeta(partialInfix) + `\d+$`)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if e.Type().IsRegular() && isPartial.MatchString(path) && isAbandoned(path, file) {
			removePartial(path)
		}
	}

	f, err = os.CreateTemp(dir, filepath.Base(file)+partialInfix+"*")
	if err != nil {
		return nil, nil, err
	}
	_ = unix.Flock(int(f.Fd()), unix.LOCK_EX) // without locks, nothing counts as abandoned
	return f, func() {
		removePartial(f.Name())
		_ = f.Close()
	}, nil
}

// isAbandoned reports whether path is an unfinished backup that no process is writing. Names often contain the
// date, so it need not be one of file. But it must not be another program's.
func isAbandoned(path, file string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	if err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB); err != nil {
		return false
	}
	_, err = os.Lstat(path + historySuffix)
	hasHistory := err == nil
	return hasHistory || strings.HasPrefix(filepath.Base(path), filepath.Base(file)+partialInfix) || archive.IsBackup(f)
}

func removePartial(path string) {
	for _, suffix := range []string{historySuffix + "-journal", historySuffix, ""} {
		_ = os.Remove(path + suffix)
	}
}
