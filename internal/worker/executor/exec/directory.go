package exec

import (
	"context"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"time"
)

// A static binary only reads /etc/passwd and /etc/group. The host's own programs also know the users
// and groups of a directory service, such as LDAP or SSSD.

// directoryWait bounds the wait for one answer of a directory service.
const directoryWait = 10 * time.Second

// askHost returns what a program prints, or "" if it is missing or fails.
func askHost(program string, args ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), directoryWait)
	defer cancel()
	out, err := exec.CommandContext(ctx, program, args...).Output()
	if err != nil {
		return ""
	}
	return string(out)
}

// directoryUser returns the user with that name or number, or nil.
func directoryUser(name string) *user.User {
	f := strings.Split(askHost("getent", "passwd", "--", name), ":")
	if len(f) != 7 {
		return nil
	}
	return &user.User{Username: f[0], Uid: f[2], Gid: f[3], HomeDir: f[5]}
}

// directoryGroups returns all groups of a user, or nil if the host does not tell.
func directoryGroups(name string) (groups []uint32) {
	for word := range strings.FieldsSeq(askHost("id", "-G", "--", name)) {
		id, err := strconv.ParseUint(word, 10, 32)
		if err != nil {
			return nil
		}
		groups = append(groups, uint32(id))
	}
	return groups
}
