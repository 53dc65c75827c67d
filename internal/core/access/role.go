package access

import (
	"fmt"
	"slices"
	"strings"
)

// Role determines what a principal may do. Each role includes the lower ones.
type Role string

// The roles. A viewer may read. An operator may also run, pause, resume, skip, mute, drain,
// cancel, requeue, discard and backfill. An editor may also write and delete
// jobs. An admin may also create and revoke tokens.
const (
	Viewer   Role = "viewer"
	Operator Role = "operator"
	Editor   Role = "editor"
	Admin    Role = "admin"
)

// Timers is the role of a token that may only set, cancel and read the timers of the jobs in Scope.Timers. It is
// not among Roles, so it includes no other, also in releases that do not know it.
const Timers Role = "timers"

// Roles returns all roles, from the lowest to the highest.
func Roles() []Role { return []Role{Viewer, Operator, Editor, Admin} }

// ParseRole returns the role with the name.
func ParseRole(name string) (Role, error) {
	if r := Role(name); r.rank() > 0 {
		return r, nil
	}
	names := make([]string, 0, len(Roles()))
	for _, r := range Roles() {
		names = append(names, string(r))
	}
	return "", fmt.Errorf("there is no role %q: the roles are %s", name, strings.Join(names, ", "))
}

// Includes reports whether r includes the permissions of needed. Unknown roles
// neither include others nor are included.
func (r Role) Includes(needed Role) bool { return needed.rank() > 0 && r.rank() >= needed.rank() }

// rank returns the position of the role, counted from 1, or 0 if it is unknown.
func (r Role) rank() int { return slices.Index(Roles(), r) + 1 }
