package script

import (
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// maxProgramName bounds the name of a step, in bytes.
const maxProgramName = 64

// program is what a simple command runs, behind wrappers such as sudo.
type program struct {
	// name is as the script has it, without its folder. It may be a variable.
	name string
	args []string
	// byXargs says that xargs starts it, and so turns its exit codes 1 to 125 into 123.
	byXargs bool
	// isSilenced says that its stderr goes to /dev/null. onlyPrints says that its stdout goes to no pipe or file.
	isSilenced, onlyPrints bool
}

// wrapper is a program that runs another one, and passes its exit code on.
type wrapper struct {
	// valued has the letters of the options that take a value.
	valued string
	// operands is the number of arguments between the options and the program.
	operands int
}

func wrapperCalled(name string) (wrapper, bool) {
	w, ok := map[string]wrapper{
		"sudo": {valued: "ugCDhpRTU"}, "doas": {valued: "uC"}, "env": {valued: "uC"},
		"nice": {valued: "n"}, "ionice": {valued: "cn"}, "stdbuf": {valued: "ioe"},
		"timeout": {valued: "sk", operands: 1}, "xargs": {valued: "aEdILnPs"},
		"nohup": {}, "time": {valued: "fo"}, "command": {}, "builtin": {},
	}[name]
	return w, ok
}

// skip returns the program that w runs with args, followed by its arguments. It is empty if there is none.
func (w wrapper) skip(args []string) []string {
	for len(args) > 0 {
		arg := args[0]
		isOption := strings.HasPrefix(arg, "-")
		switch {
		case isOption && len(arg) == 2 && strings.Contains(w.valued, arg[1:]):
			args = args[min(2, len(args)):]
		case isOption, strings.Contains(arg, "="):
			args = args[1:]
		default:
			return args[min(w.operands, len(args)):]
		}
	}
	return nil
}

// programOf returns what c runs. c must have arguments.
func (s *Script) programOf(c *syntax.CallExpr) program {
	words := make([]string, len(c.Args))
	for i, word := range c.Args {
		words[i] = strings.NewReplacer(`"`, "", "'", "", `\`, "").Replace(s.source(word))
	}
	var p program
	for {
		p.name, p.args = path.Base(words[0]), words[1:]
		w, isWrapper := wrapperCalled(p.name)
		onlyLooksUp := p.name == "command" && p.has("-v", "-V")
		words = w.skip(p.args)
		if !isWrapper || onlyLooksUp || len(words) == 0 {
			return p
		}
		p.byXargs = p.byXargs || p.name == "xargs"
	}
}

// label returns the name for a message, such as "tar" or "git push".
func (p program) label() string {
	if len(p.name) > maxProgramName || strings.ContainsAny(p.name, " \t\n()`") {
		return "a program"
	}
	return strings.TrimSpace(p.name + " " + p.subcommand())
}

// subcommand returns "push" for "git -C notes push origin". It returns "" for programs and options that it does not
// know, because the word could then be a password.
func (p program) subcommand() string {
	const (
		programs = "git gh hg svn docker docker-compose podman kubectl helm terraform systemctl restic borg kopia rclone zfs zpool btrfs " +
			"aws az gcloud gsutil apt apt-get dnf yum apk snap npm yarn pip pip3 uv composer bundle cargo go certbot wp"
		valued = "-C -c -H -n -r -R --config --context --git-dir --kubeconfig --namespace --profile --region --repo --work-tree"
		flags  = "-q -qq -v -y --no-pager --quiet --user --verbose --yes"
	)
	if !among(p.usualName(), programs) {
		return ""
	}
	for i := 0; i < len(p.args); i++ {
		arg := p.args[i]
		hasOwnValue := strings.HasPrefix(arg, "--") && strings.Contains(arg, "=")
		isWord := len(arg) <= maxProgramName && strings.Trim(arg, "abcdefghijklmnopqrstuvwxyz3-") == ""
		switch {
		case among(arg, valued):
			i++
		case among(arg, flags), hasOwnValue:
		case isWord && !strings.HasPrefix(arg, "-"):
			return arg
		default:
			return ""
		}
	}
	return ""
}

// among reports whether word is one of a list of words that spaces separate.
func among(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

// usualName returns "grep" for $GREP too.
func (p program) usualName() string { return strings.ToLower(strings.Trim(p.name, "${}")) }

func (p program) has(args ...string) bool {
	return slices.ContainsFunc(p.args, func(arg string) bool { return slices.Contains(args, arg) })
}

// hasFlag reports whether p has one of these letters as an option, also in a group such as -iq.
func (p program) hasFlag(letters string) bool {
	return slices.ContainsFunc(p.args, func(arg string) bool {
		return strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--") && strings.ContainsAny(arg, letters)
	})
}

// isGrep includes relatives such as egrep and zgrep.
func (p program) isGrep() bool {
	return strings.HasSuffix(p.usualName(), "grep") || p.usualName() == "rg"
}

// answers returns the exit codes with which p says "no" to a question, instead of reporting a failure.
func (p program) answers() []int {
	codes := p.ownAnswers()
	if p.byXargs && codes != nil {
		return []int{123}
	}
	return codes
}

func (p program) ownAnswers() []int {
	no := []int{1}
	switch p.usualName() {
	case "test", "[", "expr", "diff", "zdiff", "cmp", "pkill", "kill", "killall", "pidof", "ps", "lsof", "fuser",
		"which", "hash", "id", "tty", "mesg", "read", "getopts", "let", "findmnt":
		return no
	case ".", "source", "eval": // these return the code of their last command, which is often a test
		return no
	case "type", "command": // dash returns 127 for a name that it does not find
		return []int{1, 127}
	case "ls": // asks which files there are, as in: ls -t *.sql 2>/dev/null | tail -n +6 | xargs rm -f
		if p.isSilenced {
			return []int{1, 2}
		}
	case "rm", "rmdir", "mkdir": // the script does not mind that there is nothing to do
		if p.isSilenced {
			return no
		}
	case "cat": // as in: last=$(cat state 2>/dev/null)
		if p.isSilenced && p.onlyPrints {
			return no
		}
	case "pg_isready":
		return []int{1, 2}
	case "find":
		if p.has("grep") {
			return no
		}
	case "getent":
		return []int{2}
	case "mountpoint":
		return []int{1, 32}
	case "git":
		mayHaveNothingToDo := p.subcommand() == "commit"
		if p.has("grep", "--exit-code", "check-ignore", "--is-ancestor", "--get") || p.hasQuietDiff() || mayHaveNothingToDo {
			return no
		}
	case "jq":
		if p.has("--exit-status") || p.hasFlag("e") {
			return no
		}
	case "systemctl", "service":
		if p.has("is-active", "is-enabled", "is-failed", "status") {
			return []int{1, 3}
		}
	case "crontab":
		if p.has("-l") {
			return no
		}
	}
	if p.isGrep() {
		return no
	}
	return nil
}

func (p program) hasQuietDiff() bool {
	return p.has("diff", "diff-index", "diff-files") && p.has("--quiet")
}

// probes reports whether p usually asks a question when it stands before &&. Without -p, mkdir takes a lock.
func (p program) probes() bool {
	isFlag := strings.HasPrefix(p.name, "$") && len(p.args) == 0
	switch p.usualName() {
	case "mkdir":
		return !p.hasFlag("p") && !p.has("--parents")
	case "git":
		return among(p.subcommand(), "rev-parse show-ref")
	case "curl": // as in: curl -sf -o /dev/null URL && echo up
		return p.hasFlag("I") || p.has("--head", "/dev/null")
	case "awk", "gawk", "mawk":
		return strings.Contains(strings.Join(p.args, " "), "exit")
	case "openssl":
		return p.has("-checkend")
	case "md5sum", "sha1sum", "sha256sum", "sha512sum":
		return p.has("--status")
	case "ssh-add":
		return p.hasFlag("lL")
	}
	return isFlag || among(p.usualName(), "ping ping6 nc ncat netcat flock ls stat false")
}

// isFilter reports whether p is a "grep -v" that prints the other lines.
func (p program) isFilter() bool {
	inverts := p.hasFlag("v") || p.has("--invert-match")
	asks := p.hasFlag("qc") || p.has("--quiet", "--silent", "--count")
	return p.isGrep() && inverts && !asks && !p.listsProcesses()
}

// kills reports whether p sends signals, itself or in a trap.
func (p program) kills() bool {
	inTrap := p.name == "trap" && strings.Contains(strings.Join(p.args, " "), "kill")
	return inTrap || among(p.usualName(), "kill pkill killall")
}

// usesCode reports whether p acts on an exit code among its arguments, or shows it. Other programs only pass it on.
func (p program) usesCode() bool {
	return isNoStep(p.name) || isDeclaration(p.name) || among(p.name, "echo printf test [ expr let eval source .")
}

// stopsReading reports whether p may exit before the end of its input.
func (p program) stopsReading() bool {
	stopsAtMatch := p.hasFlag("qm") || p.has("--quiet", "--silent")
	return p.usualName() == "head" || p.isGrep() && stopsAtMatch
}

// listsProcesses reports whether p would see the shells that marks add to a pipe or a substitution.
func (p program) listsProcesses() bool {
	return slices.Contains([]string{"ps", "pgrep", "pidof"}, p.usualName())
}

// brokenPipeCodes returns the exit codes of programs that catch SIGPIPE: 1 for most, 23 for curl, 120 for Python
// and 125 for xargs.
func brokenPipeCodes() []int { return []int{1, 23, 120, 125} }

// isNoStep reports whether a built-in command only controls the shell.
func isNoStep(name string) bool {
	return slices.Contains([]string{
		":", "true", "exit", "return", "exec", "break", "continue", "set", "unset", "shift", "trap", "wait",
		"alias", "unalias", "shopt", "jobs", "disown",
	}, name)
}

// isDeclaration reports whether a built-in command assigns variables. The POSIX parser reads it as a simple command.
func isDeclaration(name string) bool {
	return name == "export" || name == "local" || name == "readonly"
}
