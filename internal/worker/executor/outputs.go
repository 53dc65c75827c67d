package executor

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/redact"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

const (
	// OutputVariable names the file to which a command writes its outputs.
	OutputVariable = "BELFRY_OUTPUT"
	// IsolatedOutputFile is that file in a container or a virtual machine. Its folder is the
	// command's too, because tools such as sed -i replace a file.
	IsolatedOutputFile = "/.belfry/outputs"
	// OutputReadLimit is how many bytes of it an executor reads. The last one shows that it is too large.
	OutputReadLimit = job.MaxOutputBytes + 1

	// maxQuotedName bounds an undeclared name in a reason, in bytes.
	maxQuotedName = 64
)

// ErrOutputNotRegular says that a command has put something else in the place of its output file.
var ErrOutputNotRegular = errors.New("$BELFRY_OUTPUT was replaced by a link, a pipe or a folder: write to the file itself")

// ReadOutputFile reads r up to OutputReadLimit.
func ReadOutputFile(r io.Reader) ([]byte, error) {
	return io.ReadAll(io.LimitReader(r, OutputReadLimit))
}

// ExpectsOutputs reports whether a's job declares outputs, and its command has succeeded, failed
// or timed out. The executor must then call SetOutputs.
func (a *Attempt) ExpectsOutputs(o *run.Outcome) bool {
	return len(a.Outputs) > 0 && o.StartFailure == "" &&
		(o.State == run.StateSucceeded || o.State == run.StateFailed || o.State == run.StateTimedOut)
}

// SetOutputs puts the valid outputs in file into o. A success fails unless all are there and valid;
// a failure keeps its cause. A file that was removed counts as empty. err says for users why the
// file could not be read.
func (a *Attempt) SetOutputs(o *run.Outcome, file []byte, err error) {
	if err == nil {
		o.Outputs, err = a.parseOutputs(file, Killed(o))
	}
	if err != nil && o.State == run.StateSucceeded {
		o.State, o.Reason = run.StateFailed, run.Detailed(run.ReasonInvalidOutputs, err.Error())
	}
}

// Killed reports whether a command may have been stopped in the middle of a write.
func Killed(o *run.Outcome) bool {
	const signalBase = 128 // shells and container engines add the number of the signal to it
	return o.State != run.StateSucceeded && (o.State == run.StateTimedOut || o.Signal != "" || o.Reason != "" || o.ExitCode > signalBase)
}

// parseOutputs reads lines of name=value, and returns the valid outputs and the first error, which
// quotes no value. A value is the rest of its line, and the last one of a name counts. After a kill,
// a line without its end is not valid.
func (a *Attempt) parseOutputs(file []byte, killed bool) (outputs map[string]string, first error) {
	text := string(textfile.Decode(file))
	if max(len(file), len(text)) > job.MaxOutputBytes { // UTF-16 may grow
		return nil, fmt.Errorf("$BELFRY_OUTPUT is larger than %d KiB: store the data elsewhere and write its address", job.MaxOutputBytes>>10)
	}
	outputs = map[string]string{}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if line = strings.TrimLeft(line, " \t"); strings.TrimSpace(line) == "" {
			continue
		}
		name, value, _ := strings.Cut(line, "=")
		delete(outputs, name) // an earlier value must not stand in for one that is not valid
		if err := a.checkOutputLine(line); err != nil {
			first = cmp.Or(first, fmt.Errorf("line %d of $BELFRY_OUTPUT %w", i+1, err))
		} else if !killed || i < len(lines)-1 {
			outputs[name] = value
		}
	}
	for _, name := range a.Outputs {
		if value, set := outputs[name]; !set {
			first = cmp.Or(first, fmt.Errorf("$BELFRY_OUTPUT has no line for %[1]s: append %[1]s=VALUE with >>, or remove it from the job's outputs", name))
		} else if key := a.secretIn(value); key != "" {
			delete(outputs, name)
			first = cmp.Or(first, fmt.Errorf("output %s contains the secret %s ($%s): leave it out, and give the secret to the jobs that use it",
				name, a.Secrets[key], key))
		} else if key := a.filePasswordIn(value); key != "" {
			delete(outputs, name)
			first = cmp.Or(first, fmt.Errorf("output %s contains the password in $%s of env_file: leave it out, and give the file to the jobs that use it", name, key))
		}
	}
	if len(outputs) == 0 {
		return nil, first
	}
	return outputs, first
}

func (a *Attempt) checkOutputLine(line string) error {
	name, _, found := strings.Cut(line, "=")
	switch {
	case strings.ContainsRune(line, 0):
		return errors.New("has a NUL byte, which no variable can hold: write UTF-8, and encode binary data")
	case !utf8.ValidString(line):
		return errors.New("is not valid UTF-8: write UTF-8, and encode binary data")
	case !found || name == "" || strings.ContainsAny(name, " \t"):
		return errors.New("is not name=value: write each output on one line, without a space before the =")
	case !slices.Contains(a.Outputs, name):
		what := "a name"
		if len(a.SecretValues)+len(a.FilePasswords) == 0 && len(name) <= maxQuotedName { // it could be a part of a secret, which no mask finds
			what = fmt.Sprintf("%q", name)
		}
		return fmt.Errorf("sets %s, but the job's outputs are %s: correct the name, or add it to them", what, strings.Join(a.Outputs, ", "))
	}
	return nil
}

// secretIn returns the first key of SecretValues whose value is in text, or "".
func (a *Attempt) secretIn(text string) string {
	for _, key := range slices.Sorted(maps.Keys(a.SecretValues)) {
		if redact.New(a.SecretValues[key]).In(text) {
			return key
		}
	}
	return ""
}

// filePasswordIn returns the first key of FilePasswords with a password that is in text, or "". A password that
// is an ordinary word counts only in an address. Otherwise DB_PASSWORD=postgres would fail a job whose
// output is postgres.dump.
func (a *Attempt) filePasswordIn(text string) string {
	for _, key := range slices.Sorted(maps.Keys(a.FilePasswords)) {
		for _, password := range a.FilePasswords[key] {
			isInAddress := slices.Contains(redact.PasswordsInAddresses(text), password)
			isInText := !redact.IsOrdinary(password) && redact.New(password).In(text)
			if isInAddress || isInText {
				return key
			}
		}
	}
	return ""
}
