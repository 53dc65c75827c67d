package keeper

import (
	"fmt"
	"strings"
)

// treeVariable is the environment variable by which a command's processes are recognised.
const treeVariable = "BELFRY_TREE"

// treeMark is the value of that variable, written as KEEPER.COMMAND or KEEPER.COMMAND/SESSION.
type treeMark struct {
	keeper  string
	command uint64
	// session is that of the keeper if the command's daemons may live on, and otherwise 0.
	session int
}

func (t treeMark) entry() string {
	entry := fmt.Sprintf("%s=%s.%d", treeVariable, t.keeper, t.command)
	if t.session != 0 {
		entry += fmt.Sprintf("/%d", t.session)
	}
	return entry
}

// markOf returns the mark with which a process was started, or false if it has none.
func markOf(pid int) (treeMark, bool) {
	value, session, _ := strings.Cut(environment(pid, treeVariable), "/")
	keeper, digits, found := strings.CutLast(value, ".")
	if !found {
		return treeMark{}, false
	}
	command, ok := number(digits)
	t := treeMark{keeper: keeper, command: uint64(command)}
	t.session, _ = number(session)
	return t, ok
}

// spares reports whether a process with this mark is a daemon that may outlive its command.
func (t treeMark) spares(pid int) bool { return t.session != 0 && leftSession(pid, t.session) }
