package interfaces

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
)

// helpReader collects the facts of the command line from the output of --help.
type helpReader struct {
	*sandbox
	facts  facts
	tags   map[string]string // see flagTags
	types  map[string]string // by helpEntry.key
	leaves []string
	// helpFlag lists all flags: --help-all, or --help in releases without it.
	helpFlag string
}

// helpEntry is a flag or an argument in the output of --help.
type helpEntry struct{ short, name, value, help string }

func (e helpEntry) key() string { return e.name + e.value + e.help }

func commandFacts(b *sandbox) kinds {
	h := &helpReader{sandbox: b, facts: facts{}, tags: flagTags(readFile(b.t, b.binary)), types: map[string]string{}}
	if h.helpFlag = "--help-all"; h.help("belfry").code != 0 {
		h.helpFlag = "--help"
	}
	h.visit("belfry")

	// The error about an unknown setting lists all keys. A key without a
	// visible flag belongs to a hidden one.
	_, list, ok := strings.Cut(b.run("version", "--config", "unknown-setting.yaml").stderr, "known are ")
	require.True(b.t, ok, "the error about an unknown setting does not list the known ones")
	settings, visible := facts{}, h.facts.String()
	for key := range strings.SplitSeq(strings.TrimSpace(list), ", ") {
		settings.add(key)
		name := "--" + strings.ReplaceAll(key, "_", "-")
		if strings.Contains(visible, " "+name+"\t") {
			continue
		}
		for _, command := range h.leaves {
			if h.help(command, name+"=x").code == 0 {
				h.facts.add(command+" "+name, "text")
			}
		}
	}
	return kinds{"commands": h.facts, "settings": settings}
}

func (h *helpReader) help(command string, flags ...string) result {
	return h.run(slices.Concat(strings.Fields(command)[1:], flags, []string{h.helpFlag})...)
}

// visit adds a command and its subcommands.
func (h *helpReader) visit(command string) {
	r := h.help(command)
	require.Zero(h.t, r.code, "%s --help: %s", command, r.stderr)
	h.facts.add(command)
	usage, _, _ := strings.Cut(r.stdout, "\n")
	if strings.Contains(usage, "<command>") {
		parent := regexp.QuoteMeta(strings.TrimPrefix(command+" ", "belfry "))
		for _, m := range regexp.MustCompile(`(?m)^  `+parent+`([a-z][a-z-]*)( .*)?$`).FindAllStringSubmatch(r.stdout, -1) {
			h.visit(command + " " + m[1])
		}
		return
	}
	h.leaves = append(h.leaves, command)
	entries := parseHelp(r.stdout)
	h.probeTypes(command, entries)
	position := 0
	for _, e := range entries {
		if strings.HasPrefix(e.name, "--") {
			h.addFlag(command, e, strings.Contains(usage, " "+e.name+"="))
			continue
		}
		position++
		subject := fmt.Sprintf("%s argument-%d", command, position)
		h.facts.add(subject, h.tagged(e)...)
		if !strings.HasPrefix(e.name, "[") {
			h.facts.add(subject, "!required")
		}
		if strings.Contains(e.name, "...") {
			h.facts.add(subject, "list")
		}
	}
}

func (h *helpReader) addFlag(command string, e helpEntry, required bool) {
	subject := command + " " + strings.Replace(e.name, "[no-]", "", 1)
	h.facts.add(subject, append(h.tagged(e), h.types[e.key()])...)
	// The help shows either a placeholder in capitals or the default.
	value := strings.TrimSuffix(strings.TrimSuffix(e.value, ",..."), ";...")
	isDefault := value != "" && !regexp.MustCompile(`^[A-Z]`).MatchString(value)
	for property, has := range map[string]bool{
		"short=" + e.short:                    e.short != "",
		"negatable":                           strings.Contains(e.name, "[no-]"),
		"list":                                value != e.value,
		"default=" + strings.Trim(value, `"`): isDefault,
		"value=" + value:                      value != "" && !isDefault,
		"!required":                           required,
	} {
		if has {
			h.facts.add(subject, property)
		}
	}
	if m := regexp.MustCompile(`\((\$\w+)\)`).FindStringSubmatch(e.help); m != nil {
		h.facts.add(subject, m[1])
	}
	if m := regexp.MustCompile(`\(default:? (\d+)\)`).FindStringSubmatch(e.help); m != nil {
		h.facts.add(subject, "default="+m[1])
	}
}

// parseHelp returns the arguments and flags of a command, with wrapped lines joined.
func parseHelp(text string) []helpEntry {
	start := regexp.MustCompile(`(?m)^(Arguments|Flags):$`).FindStringIndex(text)[0]
	first := regexp.MustCompile(`^(?:  (-\w), |  |      )(--[\w\[\]-]+|\[?<[\w-]+>(?: \.\.\.)?\]?)(?:=(\S+))?(?:  +(.*))?$`)
	var entries []helpEntry
	for line := range strings.SplitSeq(text[start:], "\n") {
		if m := first.FindStringSubmatch(line); m != nil {
			entries = append(entries, helpEntry{m[1], m[2], m[3], m[4]})
		} else if strings.HasPrefix(line, "    ") {
			entries[len(entries)-1].help += " " + strings.TrimSpace(line)
		}
	}
	return entries
}

// probeTypes finds the types of flags by how the parser rejects a word. With
// --help, no command runs. To save time it passes all flags at once, and only
// those that no earlier command had.
func (h *helpReader) probeTypes(command string, entries []helpEntry) {
	var unknown []helpEntry
	for _, e := range entries {
		if e.value == "" {
			h.types[e.key()] = "switch"
		} else if h.types[e.key()] == "" {
			h.types[e.key()] = "text"
			unknown = append(unknown, e)
		}
	}
	for len(unknown) > 0 {
		var args []string
		for _, e := range unknown {
			args = append(args, e.name+"=x")
		}
		r := h.help(command, args...)
		if r.code == 0 {
			return
		}
		i := slices.IndexFunc(unknown, func(e helpEntry) bool { return strings.HasPrefix(r.stderr, "belfry: "+e.name+": ") })
		require.GreaterOrEqual(h.t, i, 0, "%s %v: %s", command, args, r.stderr)
		h.types[unknown[i].key()] = "other"
		if m := regexp.MustCompile(`\b(int|float|duration|time|key)\b`).FindString(r.stderr); m != "" {
			h.types[unknown[i].key()] = m
		}
		unknown = unknown[i+1:]
	}
}

// flagTags returns the struct tags of flags in a binary, by their help text.
// They contain what --help hides: the allowed words, and the default of a flag
// with a placeholder.
func flagTags(binary []byte) map[string]string {
	before, after := regexp.MustCompile(`(?:[a-z]+:"[^"]*" )*$`), regexp.MustCompile(`^(?:[^"\\]|\\.)*`)
	tags := map[string]string{}
	parts := bytes.Split(binary, []byte(`help:"`))
	for i, part := range parts[1:] {
		tag := string(before.Find(parts[i][max(len(parts[i])-300, 0):]))
		help := strings.NewReplacer(`\"`, `"`, "${enum}", tagValue(tag, "enum")).Replace(string(after.Find(part)))
		tags[helpKey(help)] += tag
	}
	return tags
}

// helpKey removes what --help adds to a text: line breaks and the variable.
func helpKey(help string) string {
	return regexp.MustCompile(`\(\$\w+\)|[\s.]`).ReplaceAllString(help, "")
}

func tagValue(tag, key string) string {
	_, rest, _ := strings.Cut(tag, key+`:"`)
	value, _, _ := strings.Cut(rest, `"`)
	return value
}

// tagged returns the allowed words and the default from the tag of e.
func (h *helpReader) tagged(e helpEntry) []string {
	tag := h.tags[helpKey(e.help)]
	var properties []string
	for word := range strings.FieldsFuncSeq(tagValue(tag, "enum"), func(r rune) bool { return r == ',' }) {
		properties = append(properties, "enum="+word)
	}
	if value := tagValue(tag, "default"); value != "" && !strings.Contains(value, "${") {
		properties = append(properties, "default="+value)
	}
	return properties
}
