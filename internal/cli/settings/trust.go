package settings

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxSettings limits a settings file, in bytes.
const maxSettings = 1 << 20

// readSettings reads a settings file. The file decides where passwords are sent
// and which jobs run as which user. So a file that was only found in the
// current folder must not be writable by anybody except the user and root. For
// a file that was named explicitly, such problems are returned as doubts, to be
// logged.
func readSettings(path string, named bool) (data []byte, doubts []error, err error) {
	if !named {
		if err := trustedPlace(path); err != nil {
			return nil, nil, err
		}
	}
	// Do not block on a pipe without a writer.
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return nil, nil, err
	}
	if info.IsDir() {
		return nil, nil, fmt.Errorf("%s is a folder, not a settings file", path)
	}
	if why := Distrust(info); why != "" {
		if !named {
			return nil, nil, distrusted(path, "it", why)
		}
		doubts = append(doubts, fmt.Errorf("settings file %s %s; whoever can write to it decides where passwords are sent", path, why))
	}
	data, err = io.ReadAll(io.LimitReader(f, maxSettings+1))
	if err == nil && len(data) > maxSettings {
		err = fmt.Errorf("%s is larger than %d bytes, so it is not a settings file", path, maxSettings)
	}
	return data, doubts, err
}

// trustedPlace checks who created the path if it is a symbolic link, and who
// can replace the file. The permissions of the file itself do not show this.
func trustedPlace(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	if info.Mode().Type() == fs.ModeSymlink {
		if why := strange(info); why != "" {
			return distrusted(path, "the link", why)
		}
	}
	folder, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return err
	}
	if why := strange(folder); why != "" {
		return distrusted(path, "its folder", why)
	}
	// In a folder with the sticky bit, such as /tmp, only owners can move
	// files.
	if why := writable(folder); why != "" && folder.Mode()&fs.ModeSticky == 0 {
		return distrusted(path, "its folder", why)
	}
	return nil
}

func distrusted(path, what, why string) error {
	return fmt.Errorf("the settings file %s in the current folder is not safe: %s %s. "+
		"If you trust it, use --config ./%s (or BELFRY_CONFIG); otherwise use another folder", path, what, why, path)
}

// Distrust returns why others than the user and root control a file, or "".
func Distrust(info fs.FileInfo) string {
	if why := strange(info); why != "" {
		return why
	}
	return writable(info)
}

// strange returns who owns a file, or "" if it is the user or root.
func strange(info fs.FileInfo) string {
	owner := ownerOf(info)
	if owner.Uid == 0 || int(owner.Uid) == os.Geteuid() {
		return ""
	}
	return "belongs to " + account(owner.Uid)
}

// writable returns who else can write to a file, or "". A group that only
// contains the user, as on many systems, does not count.
func writable(info fs.FileInfo) string {
	group := ownerOf(info).Gid
	switch mode := info.Mode().Perm(); {
	case mode&0o002 != 0:
		return fmt.Sprintf("is writable by everybody (mode %04o)", mode)
	case mode&0o020 != 0 && group != 0 && !isOwnGroup(group):
		return fmt.Sprintf("is writable by group %d (mode %04o)", group, mode)
	}
	return ""
}

// Readable returns who else can read a file with a secret, or "".
func Readable(path string) string {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	group := ownerOf(info).Gid
	switch mode := info.Mode().Perm(); {
	case mode&0o004 != 0:
		return fmt.Sprintf("is readable by everybody (mode %04o)", mode)
	case mode&0o040 != 0 && group != 0 && !isOwnGroup(group):
		return fmt.Sprintf("is readable by group %d (mode %04o)", group, mode)
	}
	return ""
}

// isOwnGroup reports whether a group is the user's private one. Its number differs from the user's
// if another group had taken that, so Ubuntu grants umask 002 by equal names.
func isOwnGroup(gid uint32) bool {
	if int(gid) == os.Geteuid() {
		return true
	}
	id := strconv.FormatUint(uint64(gid), 10)
	me, err := user.LookupId(strconv.Itoa(os.Geteuid()))
	if err != nil || me.Gid != id {
		return false
	}
	groups, _ := os.ReadFile("/etc/group") // os/user does not list members
	return hasPrivateGroup(string(groups), me.Username, id)
}

// hasPrivateGroup reports whether the text of /etc/group has a group with the user's name, the ID, and no other member.
func hasPrivateGroup(groups, name, id string) bool {
	for line := range strings.Lines(groups) {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) == 4 && fields[0] == name && fields[2] == id {
			return fields[3] == "" || fields[3] == name
		}
	}
	return false
}

func ownerOf(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

func account(uid uint32) string {
	id := strconv.FormatUint(uint64(uid), 10)
	if u, err := user.LookupId(id); err == nil {
		return fmt.Sprintf("%s (uid %s)", u.Username, id)
	}
	return "uid " + id
}
