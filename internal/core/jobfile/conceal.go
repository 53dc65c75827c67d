package jobfile

import (
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

// Problems reach logs, CI and the API, so they must not quote a secret. Messages
// about variables, commands, input and targets quote nothing. This file covers
// the text that a mistake has moved from there into another place.

// keyName returns a key for a message.
func keyName(key string) string {
	if yamlfile.IsName(key) || key == "<<" {
		return strconv.Quote(key)
	}
	return "the key"
}

// pathOf returns the field of a pair that is unknown or empty. A key without a
// value may be the rest of a value, as in {PASSWORD: a,b7}; pathOf leaves it out
// unless it looks like a name.
func pathOf(kv pair, parent string) string {
	isName := yamlfile.IsName(kv.Key.Text) && (parent != "env" || strings.ToUpper(kv.Key.Text) == kv.Key.Text)
	if kv.Value != nil && kv.Value.Kind == nothing && !isName {
		return parent
	}
	return strings.TrimPrefix(parent+"."+kv.Key.Text, ".")
}

// conceal removes what looks like NAME=value, an address or credentials: from
// the keys in the field's path, and from the quotes in the message.
func conceal(p *job.Problem) {
	if odd := strings.IndexFunc(p.Field, func(r rune) bool { return strings.ContainsRune("=:@+ \t\n", r) }); odd >= 0 {
		p.Field = p.Field[:max(strings.IndexByte(p.Field[:odd], '.'), 0)]
	}
	var message strings.Builder
	for rest := p.Message; ; {
		open := strings.IndexByte(rest, '"')
		quoted, err := strconv.QuotedPrefix(rest[max(open, 0):])
		if open < 0 || err != nil {
			p.Message = message.String() + rest
			return
		}
		message.WriteString(rest[:open])
		if rest = rest[open+len(quoted):]; mayBeSecret(quoted) {
			quoted = "the text"
		}
		message.WriteString(quoted)
	}
}

func mayBeSecret(quoted string) bool {
	const longest = 80
	isRule := strings.ToUpper(quoted) == quoted && !strings.Contains(quoted, " ") && (strings.HasPrefix(quoted, `"BY`) || strings.HasPrefix(quoted, `"FREQ`))
	return len(quoted) > longest || strings.Contains(quoted, "=") && !isRule || strings.Contains(quoted, "://") ||
		strings.Contains(quoted, `\n`) || strings.LastIndexByte(quoted, '@') > 1
}
