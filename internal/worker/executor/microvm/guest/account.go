//go:build linux

package main

import (
	"fmt"
	"os/user"
	"strconv"
	"syscall"

	"github.com/belfry-cron/belfry/internal/worker/executor/lookup"
)

// account is who a command runs as. Its name is empty if the image has no entry for it.
type account struct {
	name, home string
	credential *syscall.Credential
}

// findAccount resolves a user and a group as the OCI image specification says: each is a name or
// a number, and a group replaces all groups of the user. An empty user is root.
func findAccount(name, group string) (account, error) {
	who := account{home: "/", credential: &syscall.Credential{}}
	if name == "" {
		who.name = "root"
	} else {
		u, err := lookup.User(name)
		id, notNumber := strconv.ParseUint(name, 10, 32)
		switch {
		case err == nil:
			who.credential, err = lookup.Credential(u)
			who.name, who.home = u.Username, u.HomeDir
		case notNumber == nil: // a number needs no account in the image
			who.credential.Uid, err = uint32(id), nil
		}
		if err != nil {
			return account{}, fmt.Errorf("user %q: %w", name, err)
		}
	}
	if group == "" {
		return who, nil
	}
	if g, err := user.LookupGroup(group); err == nil {
		group = g.Gid
	}
	id, err := strconv.ParseUint(group, 10, 32)
	if err != nil {
		return account{}, fmt.Errorf("group %q of the image's USER is not in its /etc/group: add it, or set the job's user", group)
	}
	who.credential.Gid, who.credential.Groups = uint32(id), nil
	return who, nil
}
