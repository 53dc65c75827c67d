package job

import (
	"cmp"
	"iter"
)

// A field may mean nothing to a job's action, as stdin does to an HTTP request. A job that sets
// such a field is refused. If only the defaults of its file set it, the job does without.

// Actions is a set of kinds of actions.
type Actions uint8

// The sets that Field.For uses.
const (
	CommandsButContainers Actions = 1 << iota
	Containers
	pods
	httpRequests
	kafkaMessages

	Commands        = CommandsButContainers | Containers
	CommandsAndPods = Commands | pods
	AllActions      = CommandsAndPods | httpRequests | kafkaMessages
)

// Has reports whether the set includes a kind. An unknown one counts as a command in some isolation.
func (set Actions) Has(k Kind) bool {
	switch k {
	case KindContainer:
		return set&Containers != 0
	case KindKubernetes:
		return set&pods != 0
	case KindHTTP:
		return set&httpRequests != 0
	case KindKafka:
		return set&kafkaMessages != 0
	case KindExec, KindMicroVM:
	}
	return set&CommandsButContainers != 0
}

// unused yields the fields of j that are set and mean nothing to its action. fields has those of j.
func (j *Job) unused(fields Group) iter.Seq[Field] {
	return func(yield func(Field) bool) {
		kind := j.Kind()
		// This spares nearly all jobs the loop. TestFieldsAreRefusedForOtherActions fails if a new field needs it.
		if kind == KindExec && len(j.Volumes) == 0 && j.Network == "" {
			return
		}
		for f := range fields.Fields {
			if f.For.Has(kind) || f.IsZero() {
				continue
			}
			if !yield(f) {
				return
			}
		}
	}
}

// DropUnused removes the unused fields that the job's own entry in its file does not set. fields has those of j.
// It always removes no_linger, which no entry names. So `linger: false` is valid for every action.
func (j *Job) DropUnused(fields Group, isWritten func(key string) bool) {
	if !j.isText() && !isWritten("shell") {
		j.Shell = ""
	}
	for f := range j.unused(fields) {
		if !isWritten(fileKey(f.Name)) {
			f.Elem().SetZero()
		}
	}
}

// fileKey returns the key under which job files have a field.
func fileKey(name string) string {
	if name == "secrets" {
		return "env"
	}
	return name
}

func (c *Checker) unused(j *Job) {
	for f := range j.unused(c.table.Of(j)) {
		if f.Name == "secrets" && len(j.Env) > 0 {
			continue // env has been reported
		}
		kind := j.Kind().Properties()
		c.fail(fileKey(f.Name), cmp.Or(kind.unusedWhy, "has no effect with "+string(j.Kind())), kind.unusedHint)
	}
}
