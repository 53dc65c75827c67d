package importer

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	sdunit "github.com/coreos/go-systemd/v22/unit"
)

// specifiers returns what %i and the like stand for in a unit, as far as the host's files say.
// owner is the user whose own systemd runs the unit, or "".
func (u *unit) specifiers(owner string) map[byte]string {
	prefix, instance := splitUnitName(u.name)
	last := prefix[strings.LastIndexByte(prefix, '-')+1:]
	all := map[byte]string{
		'%': "%", 'n': u.name, 'N': stem(u.name), 'p': prefix, 'i': instance, 'j': last,
		'P': sdunit.UnitNameUnescape(prefix), 'I': sdunit.UnitNameUnescape(instance), 'J': sdunit.UnitNameUnescape(last),
		'f': sdunit.UnitNamePathUnescape(cmp.Or(instance, prefix)), 'T': "/tmp", 'V': "/var/tmp", 'u': cmp.Or(owner, "root"),
	}
	if owner == "" { // User= changes none of these
		all['h'], all['U'], all['g'], all['G'] = "/root", "0", "root", "0"
		all['t'], all['S'], all['C'], all['L'], all['E'] = "/run", "/var/lib", "/var/cache", "/var/log", "/etc"
	} else if home, ok := u.from.host.users()[owner]; ok {
		all['h'] = home
	}
	if text, _ := u.from.host.read("/etc/hostname"); len(strings.Fields(string(text))) == 1 {
		all['H'] = strings.TrimSpace(string(text))
		all['l'], _, _ = strings.Cut(all['H'], ".")
	}
	return all
}

// replaceSpecifiers replaces the known specifiers, and returns one that is not known.
func replaceSpecifiers(text string, known map[byte]string) (replaced, unknown string) {
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] == '%' && i+1 < len(text) {
			if value, ok := known[text[i+1]]; ok {
				b.WriteString(value)
				i++
				continue
			}
			if isLetter(text[i+1]) {
				unknown = text[i : i+2]
			}
		}
		b.WriteByte(text[i])
	}
	return b.String(), unknown
}

// separator is the word that splitWords returns for a bare semicolon. No argument can be that.
const separator = "\x00"

// splitWords splits a value at blanks, as systemd.syntax(7) describes it. Without escapes, a
// backslash only quotes the next character, and a semicolon is a word like any other.
func splitWords(text string, escapes bool) (words []string, err error) {
	const blanks = " \t\r\n"
	for text = strings.TrimLeft(text, blanks); text != ""; text = strings.TrimLeft(text, blanks) {
		var word []byte
		var quote byte
		start := text
		for text != "" && (quote != 0 || strings.IndexByte(blanks, text[0]) < 0) {
			c, rest := text[0], text[1:]
			switch {
			case c == '\\' && rest != "" && escapes:
				word, rest = appendEscape(word, text)
			case c == '\\' && rest != "":
				word, rest = append(word, rest[0]), rest[1:]
			case quote != 0 && c == quote:
				quote = 0
			case quote == 0 && (c == '"' || c == '\''):
				quote = c
			default:
				word = append(word, c)
			}
			text = rest
		}
		if quote != 0 {
			err = errors.New("a quote is not closed")
		}
		if raw := start[:len(start)-len(text)]; raw == ";" && escapes {
			word = []byte(separator)
		} else if raw == `\;` {
			word = []byte(";")
		}
		words = append(words, string(word))
	}
	return words, err
}

// appendEscape appends what the escape at the start of text stands for. An unknown one stays.
func appendEscape(word []byte, text string) (longer []byte, rest string) {
	switch text[1] {
	case 's':
		return append(word, ' '), text[2:]
	case '"', '\'':
		return append(word, text[1]), text[2:]
	}
	switch r, multibyte, rest, err := strconv.UnquoteChar(text, 0); {
	case err != nil || r == 0:
		return append(word, text[:2]...), text[2:]
	case multibyte:
		return append(word, string(r)...), rest
	default:
		return append(word, byte(r)), rest
	}
}

// parseEnvironment parses an EnvironmentFile=. Unlike a shell, systemd keeps blanks and quotes
// within a value, and replaces no variables.
func parseEnvironment(text string) map[string]string {
	const quoted = `'[^']*'|"(?:[^"\\]|\\.)*"`
	line := regexp.MustCompile(`(?ms)^[ \t]*([^#;=\s][^=\n]*?)[ \t]*=[ \t]*((?:(?:` + quoted + `)[ \t]*)*)((?:[^\\\n]|\\.)*?)[ \t]*$`)
	pieces, escaped := regexp.MustCompile(`(?s)`+quoted), regexp.MustCompile(`\\(?:\n|(.))`)
	inQuotes := strings.NewReplacer("\\\n", "", `\\`, `\`, `\"`, `"`, `\$`, `$`, "\\`", "`")
	env := map[string]string{}
	for _, m := range line.FindAllStringSubmatch(text, -1) {
		var value strings.Builder
		for _, piece := range pieces.FindAllString(m[2], -1) {
			inner := piece[1 : len(piece)-1]
			if piece[0] == '"' {
				inner = inQuotes.Replace(inner)
			}
			value.WriteString(inner)
		}
		env[m[1]] = value.String() + escaped.ReplaceAllString(m[3], "$1")
	}
	return env
}

// parseSpan parses a time span such as 90 or "1h 30min". No value and infinity are 0.
func parseSpan(text string) (d time.Duration, ok bool) {
	const year = 365*day + 6*time.Hour
	lengths := map[time.Duration]string{
		time.Microsecond: "us,usec,µs,μs", time.Millisecond: "ms,msec", time.Second: ",s,sec,second,seconds",
		time.Minute: "m,min,minute,minutes", time.Hour: "h,hr,hour,hours", day: "d,day,days", 7 * day: "w,week,weeks",
		year / 12: "M,month,months", year: "y,year,years",
	}
	term := regexp.MustCompile(`^(\d*\.?\d+)\s*(\pL*)\s*`)
	var sum float64
	for text != "" && text != "infinity" {
		m := term.FindStringSubmatch(text)
		var length time.Duration
		for l, names := range lengths {
			if m != nil && slices.Contains(strings.Split(names, ","), m[2]) {
				length = l
			}
		}
		if length == 0 {
			return 0, false
		}
		n, _ := strconv.ParseFloat(m[1], 64) // at worst infinite
		if sum, text = sum+n*float64(length), text[len(m[0]):]; sum > float64(100*year) {
			return 0, false
		}
	}
	return time.Duration(sum).Round(time.Millisecond), true
}
