package jobfile

import (
	"encoding/json/jsontext"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// isJSONTemplate reports whether a call or a message has placeholders, and a mapping or a list as
// its body. That is sent as JSON, like the body of a notice.
func isJSONTemplate(action, body *node) bool {
	setting := valueOf(action, "placeholders")
	if setting == nil || body == nil || body.Kind == scalar {
		return false
	}
	on, _ := job.ParseBool(setting.Text)
	return on
}

// json returns n as JSON. A number that JSON would spell differently, such as 0123, becomes a string.
func (r *reader) json(d *draft, path string, n *node) string {
	if n == nil || r.spent > r.room {
		d.broke(path)
		return ""
	}
	r.spent += nodeCost + len(n.Text)
	var parts []string
	switch n.Kind {
	case list:
		for _, item := range n.Items {
			parts = append(parts, r.json(d, path, item))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case mapping:
		r.checkJSONObject(d, path, n)
		for _, kv := range n.Pairs {
			r.spent += len(kv.Key.Text)
			parts = append(parts, jsonString(kv.Key.Text)+":"+r.json(d, path, kv.Value))
		}
		return "{" + strings.Join(parts, ",") + "}"
	case nothing:
		return "null"
	case scalar:
	}
	if n.Plain && jsontext.Value(n.Text).IsValid() {
		return n.Text
	}
	return jsonString(n.Text)
}

// checkJSONObject refuses the mappings that were not meant as objects: {run_id} and {secret: NAME}.
func (r *reader) checkJSONObject(d *draft, path string, n *node) {
	if len(n.Pairs) != 1 || n.Pairs[0].Value == nil {
		return
	}
	switch only := n.Pairs[0]; {
	case only.Key.Text == "secret":
		r.fail(d, r.source.at(n), path, "cannot name a secret", "to send this object literally, write the JSON as a string")
	case only.Value.Kind == nothing && job.PlaceholderVariable(only.Key.Text) != "":
		r.fail(d, r.source.at(n), path, "a placeholder needs quotes", `as in "{run_id}"`)
	}
}

func jsonString(text string) string {
	quoted, _ := jsontext.AppendQuote(nil, text) // invalid UTF-8 is replaced
	return string(quoted)
}
