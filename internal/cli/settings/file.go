package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

// DefaultFile is read if it exists and --config names no other file.
const DefaultFile = "belfry.yaml"

// FullParser returns a parser of all commands, since one file has the settings of all of them.
type FullParser func() (*kong.Kong, error)

// Load reads the settings file at path, or DefaultFile if path is empty, and lets ctx resolve flags
// from it. A shared file may contain the settings of other programs. The doubts are warnings to log.
func Load(ctx *kong.Context, full FullParser, path string, shared bool) (doubts []error, err error) {
	named := path != ""
	if !named {
		path = DefaultFile
	}
	data, doubts, err := readSettings(path, named)
	if errors.Is(err, fs.ErrNotExist) && !named {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading settings: %w", err)
	}
	k, err := full()
	if err != nil {
		return nil, err
	}
	settings, err := parseConfig(path, data, settingNames(k.Model), shared)
	if err != nil {
		return nil, err
	}
	ctx.AddResolver(settings)
	return append(doubts, settings.doubts()...), nil
}

// ConnectionFrom returns the connection that a settings file describes. Variables do not apply, because they
// are those of another Kafka.
func ConnectionFrom(path string, log *slog.Logger) (c Connection, err error) {
	k, err := kong.New(&c, kong.Vars{"brokers": ""})
	if err != nil {
		return c, err
	}
	for _, flag := range k.Model.Flags {
		if flag.Tag.Envs = nil; len(flag.Envs) > 0 {
			flag.Envs = []string{""} // it stays a setting
		}
	}
	ctx, err := kong.Trace(k, nil)
	if err != nil {
		return c, err
	}
	doubts, err := Load(ctx, func() (*kong.Kong, error) { return k, nil }, path, true)
	for _, doubt := range doubts {
		log.Warn("unsafe setting", "what", doubt)
	}
	if err = cmp.Or(err, ctx.Reset(), ctx.Resolve()); err == nil {
		_, err = ctx.Apply()
	}
	return c, err
}

// settingNames returns the keys that a settings file can contain: the flags
// that also have a variable, with _ instead of -.
func settingNames(app *kong.Application) []string {
	var names []string
	var walk func(n *kong.Node)
	walk = func(n *kong.Node) {
		for _, flag := range n.Flags {
			if len(flag.Envs) > 0 && flag.Name != "config" {
				names = append(names, strings.ReplaceAll(flag.Name, "-", "_"))
			}
		}
		for _, child := range n.Children {
			walk(child)
		}
	}
	walk(app.Node)
	slices.Sort(names)
	return slices.Compact(names)
}

// config is a settings file. Its values apply to flags that are set neither on
// the command line nor in the environment.
type config struct {
	path   string
	values map[string]setting
}

type setting struct {
	values       []string // as they are written; one, unless it is a list
	line, column int
}

// doubts returns a warning if the file contains a secret and others can read
// it.
func (c *config) doubts() []error {
	if c.values["sasl_password"].values != nil || c.values["oauth_client_secret"].values != nil {
		if why := Readable(c.path); why != "" {
			return []error{fmt.Errorf("settings file %s holds a password and %s: chmod 600 %s", c.path, why, c.path)}
		}
	}
	return nil
}

// Validate implements kong.Resolver. parseConfig has already checked the file.
func (c *config) Validate(*kong.Application) error { return nil }

// Resolve implements kong.Resolver.
func (c *config) Resolve(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
	if len(flag.Envs) == 0 {
		return nil, nil
	}
	for _, env := range flag.Envs {
		if _, set := os.LookupEnv(env); set {
			return nil, nil
		}
	}
	s, ok := c.values[strings.ReplaceAll(flag.Name, "-", "_")]
	if !ok {
		return nil, nil
	}
	value, expected := s.forFlag(flag)
	if expected != "" {
		// The parser's own error would quote the value, which may be a secret in the wrong place.
		return nil, fmt.Errorf("%s:%d:%d: must be %s", c.path, s.line, s.column, expected)
	}
	return value, nil
}

// forFlag returns the setting as the flag would be written, or else what the flag expects.
func (s setting) forFlag(flag *kong.Flag) (text, expected string) {
	separator := ","
	if flag.Tag.Sep < 0 { // its values can contain commas
		separator = "\n"
	}
	text, expected = strings.Join(s.values, separator), "a valid value; see --help"
	switch flag.Target.Interface().(type) {
	case bool, *bool:
		if value, ok := job.ParseBool(text); ok {
			text = strconv.FormatBool(value)
		}
		expected = "true or false"
	case time.Duration:
		if _, err := time.ParseDuration(text); err != nil {
			if d, ok := schedule.SpeltDuration(text); ok {
				text = d.String()
			}
		}
		expected = "a duration with its unit, such as 90s or 5m"
	case int, int16, int32, int64:
		expected = "a whole number"
	}
	if flag.Enum != "" {
		words := flag.EnumSlice()
		i := slices.IndexFunc(words, func(word string) bool { return strings.EqualFold(word, text) })
		if i < 0 {
			return "", "one of " + strings.TrimPrefix(strings.Join(words, ", "), ", ")
		}
		text = words[i]
	}
	probe := *flag.Value // Parse marks it as set
	if probe.Parse(kong.Scan().PushTyped(text, kong.FlagValueToken), reflect.New(flag.Target.Type()).Elem()) != nil {
		return "", expected
	}
	return text, ""
}

// parseConfig parses a settings file: a mapping of known names to a value or a
// list of values. It reports all errors at once, and quotes no value. If the file is shared with other
// programs, unknown names are theirs, and it leaves them out.
func parseConfig(path string, data []byte, known []string, shared bool) (*config, error) {
	docs, invalid := yamlfile.Load(data)
	if invalid != nil {
		return nil, fmt.Errorf("%s:%d:%d: %s", path, invalid.Line, invalid.Column, invalid.Text())
	}
	const maxErrors = 20
	c := &config{path: path, values: map[string]setting{}}
	var wrong []error
	complain := func(n *yamlfile.Node, format string, args ...any) {
		if len(wrong) < maxErrors {
			wrong = append(wrong, fmt.Errorf("%s:%d:%d: %s", path, n.Line, n.Column, fmt.Sprintf(format, args...)))
		}
	}
	for _, doc := range docs {
		if doc.Kind != yamlfile.Mapping && doc.Kind != yamlfile.Null {
			complain(doc, "expected settings of the form name: value")
		}
		for _, pair := range doc.Pairs {
			name := pair.Key.Text
			values, ok := settingValues(pair.Value)
			switch isKnown := slices.Contains(known, name); {
			case isKnown && ok:
				c.values[name] = setting{values, pair.Value.Line, pair.Value.Column}
			case isKnown:
				complain(pair.Key, "%s must be a value or a list of values", name)
			case shared || strings.HasPrefix(name, "x-"):
			case yamlfile.IsName(name):
				complain(pair.Key, "unknown setting %q; known are %s", name, strings.Join(known, ", "))
			default:
				complain(pair.Key, "unknown setting; known are %s", strings.Join(known, ", "))
			}
		}
	}
	return c, errors.Join(wrong...)
}

// settingValues returns the text of a scalar, or those of a list of scalars.
func settingValues(n *yamlfile.Node) (values []string, ok bool) {
	items := n.Items
	if n.Kind != yamlfile.List {
		items = []*yamlfile.Node{n}
	}
	for _, item := range items {
		if item.Kind != yamlfile.Scalar {
			return nil, false
		}
		values = append(values, item.Text)
	}
	return values, true
}
