package yamlfile

import (
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// Load returns the documents of a small file, such as settings. It refuses a
// key that is repeated in its mapping.
func Load(data []byte) ([]*Node, *Error) {
	_, roots, wrong := load(data)
	return roots, wrong
}

func load(data []byte) (docs []Part, roots []*Node, wrong *Error) {
	text := string(textfile.Decode(data))
	if before, _, found := strings.Cut(text, "\x00"); found {
		return nil, nil, Part{}.after(before).fail(nil, "a NUL character; "+textfile.NULHint)
	}
	if wrong = (Part{text: text}).checkSize(); wrong != nil {
		return nil, nil, wrong
	}
	if docs, wrong = Documents(text); wrong != nil {
		return nil, nil, wrong
	}
	var b Builder
	for _, doc := range docs {
		root, wrong := b.Build(doc)
		if wrong != nil {
			return nil, nil, wrong
		}
		if len(b.Repeated) > 0 {
			return nil, nil, &Error{Line: b.Repeated[0].Line, Column: b.Repeated[0].Column, Message: "the key is written twice"}
		}
		roots = append(roots, root)
	}
	return docs, roots, nil
}

// Decode reads a small file with one document into a struct with yaml tags, and
// returns its root, which is nil if the file is empty. Unknown keys are errors.
// The error is an *Error.
func Decode(data []byte, into any) (*Node, error) {
	docs, roots, wrong := load(data)
	switch {
	case wrong != nil:
		return nil, wrong
	case len(docs) == 0:
		return nil, nil
	case len(docs) > 1:
		return nil, docs[1].fail(nil, "a second YAML document; write everything into the first")
	}
	if err := yaml.UnmarshalWithOptions([]byte(docs[0].text), into, yaml.Strict()); err != nil {
		return nil, docs[0].concealed(err)
	}
	return roots[0], nil
}
