package advice

import (
	"fmt"
	"slices"
)

// Advice is a sentence, with the actions whose commands it contains.
type Advice struct {
	Text    string
	Actions []Action
}

// Action is something that a user can do. It is one of the types in this package, or a chain.Spec.
type Action interface {
	// Command returns what a user types for it.
	Command() string
}

// Format is like fmt.Sprintf. An argument that is an Action or Advice becomes its command or text,
// and its actions become those of the result.
func Format(format string, args ...any) Advice {
	var actions []Action
	args = slices.Clone(args)
	for i, arg := range args {
		switch arg := arg.(type) {
		case Action:
			args[i], actions = arg.Command(), append(actions, arg)
		case Advice:
			args[i], actions = arg.Text, append(actions, arg.Actions...)
		}
	}
	return Advice{Text: fmt.Sprintf(format, args...), Actions: actions}
}

// Index has the actions of sentences by their text. It goes with a result whose JSON has only the texts.
type Index map[string][]Action

// Add keeps the actions of a.
func (x *Index) Add(a Advice) {
	if len(a.Actions) == 0 {
		return
	}
	if *x == nil {
		*x = Index{}
	}
	(*x)[a.Text] = a.Actions
}

// Of returns a text with its actions, if it has any.
func (x Index) Of(text string) Advice { return Advice{Text: text, Actions: x[text]} }
