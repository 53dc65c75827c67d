package exec

import (
	"cmp"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/worker/executor/lookup"
)

// account is the user that a command runs as.
type account struct {
	// name is empty if this process has no account. credential is nil for its own user.
	name       string
	home       string
	credential *syscall.Credential
	// groupsErr says why a user of /etc/passwd has only the groups of /etc/group.
	groupsErr error
}

// accountFresh is how long an account is used without looking it up again, which reads several
// files or asks a directory server. So the starts of that time bound the accounts remembered.
const accountFresh = time.Second

// accounts remembers the accounts that were found lately.
type accounts struct {
	mu    sync.Mutex
	since time.Time
	known map[string]func() (account, error)
}

// find is like findAccount. Commands that start together share one look-up.
func (a *accounts) find(name string) (account, error) {
	a.mu.Lock()
	if time.Since(a.since) > accountFresh {
		a.since, a.known = time.Now(), map[string]func() (account, error){}
	}
	if a.known[name] == nil {
		a.known[name] = sync.OnceValues(func() (account, error) { return findAccount(name) })
	}
	find := a.known[name]
	a.mu.Unlock()
	return find()
}

// findAccount returns the account called name, which is a user's name or
// number; empty means that of this process.
func findAccount(name string) (account, error) {
	if name == "" {
		return ownAccount(), nil
	}
	u, err := lookup.User(name)
	isLocal := err == nil
	if !isLocal {
		var directoryErr error
		u, directoryErr = directoryUser(name)
		if u == nil {
			return account{}, cmp.Or(directoryErr, err)
		}
	}
	a := account{name: u.Username, home: valueOr(u.HomeDir, "/")}
	if os.Geteuid() != 0 {
		if u.Uid == strconv.Itoa(os.Geteuid()) {
			return a, nil
		}
		return account{}, fmt.Errorf("running as user %q needs a worker that runs as root; this one runs as uid %d", name, os.Geteuid())
	}
	if a.credential, err = lookup.Credential(u); err != nil {
		return account{}, fmt.Errorf("user %q: %w", name, err)
	}
	groups, err := directoryGroups(u.Username)
	switch {
	case err != nil && isLocal: // the host's own jobs must survive an outage of the directory
		a.groupsErr = err
	case err != nil:
		return account{}, fmt.Errorf("looking up the groups of user %q: %w", name, err)
	case groups != nil:
		a.credential.Groups = groups
	}
	return a, nil
}

// ownAccount is the account of this process. In a container, its user may be only a number.
func ownAccount() account {
	a := account{home: os.Getenv("HOME")}
	if u, err := user.Current(); err == nil {
		a.name, a.home = u.Username, valueOr(a.home, u.HomeDir)
	}
	a.home = valueOr(a.home, "/")
	return a
}
