package hook

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

const (
	// defaultRate and maxRate are deliveries of one hook a second.
	defaultRate, maxRate = 100, 100_000
	// minSecret is the least length of a secret, in bytes.
	minSecret = 16
)

// definition is a hook as its file has it.
type definition struct {
	Job        string            `yaml:"job"`
	Scheme     scheme            `yaml:"scheme"`
	SecretFile string            `yaml:"secret_file"`
	Params     map[string]string `yaml:"params"`
	Match      map[string]string `yaml:"match"`
	Rate       int               `yaml:"rate"`

	// secrets has more than one while a secret is being replaced.
	secrets [][]byte
	// place has the file, the line and the name, for faults.
	place string
}

// entry is a hook, or why it cannot be decoded. That leaves the other hooks of its file usable.
type entry struct {
	hook definition
	err  error
}

// UnmarshalYAML keeps only the first line of an error, because the others quote the file.
func (e *entry) UnmarshalYAML(decode func(any) error) error {
	if err := decode(&e.hook); err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		e.err = errors.New(first)
	}
	return nil
}

// load returns the hooks of a file by name, and its faults. A broken hook stays as it is in previous, and
// all do if the whole file is broken.
func load(path string, previous map[string]*definition) (hooks map[string]*definition, faults []string) {
	hooks = map[string]*definition{}
	if path == "" {
		return hooks, nil
	}
	entries, pairs, err := decodeFile(path)
	if err != nil {
		for name, d := range previous {
			hooks[name] = d.withCurrentSecrets()
		}
		return hooks, []string{err.Error()}
	}
	validName := regexp.MustCompile(`^[A-Za-z0-9][\w.-]{0,62}$`)
	for _, pair := range pairs {
		name := pair.Key.Text
		e := entries[name]
		e.hook.place = fmt.Sprintf("%s:%d: hook %.63q", path, pair.Key.Line, name)
		if !validName.MatchString(name) {
			e.err = errors.New("a name must consist of up to 63 letters, digits and . _ -")
		}
		if e.err == nil {
			e.err = e.hook.complete(pair.Value, filepath.Dir(path))
		}
		switch {
		case e.err == nil:
			hooks[name] = &e.hook
		case previous[name] != nil:
			hooks[name] = previous[name].withCurrentSecrets()
			faults = append(faults, fmt.Sprintf("%s: %v; the hook stays as it was until the server restarts", e.hook.place, e.err))
		default:
			faults = append(faults, fmt.Sprintf("%s: %v; the webhook rejects all requests", e.hook.place, e.err))
		}
		if e.err == nil && e.hook.Scheme != standardWebhooks && isComment(e.hook.secrets[0]) {
			faults = append(faults, fmt.Sprintf("%s: the only line of %s looks like a comment, but counts as the secret; add a real one", e.hook.place, e.hook.SecretFile))
		}
	}
	return hooks, faults
}

func decodeFile(path string) (map[string]entry, []yamlfile.Pair, error) {
	data, err := textfile.Load(os.Open, path)
	if err != nil {
		return nil, nil, err
	}
	var file struct {
		Hooks map[string]entry `yaml:"hooks"`
	}
	root, err := yamlfile.Decode(data, &file)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	if root.Get("hooks") == nil {
		return nil, nil, fmt.Errorf("%s: hooks: is missing; write hooks: {} for none", path)
	}
	return file.Hooks, root.Get("hooks").Pairs, nil
}

// withCurrentSecrets returns d with the secrets that its file has now, or d itself if they cannot be used.
func (d *definition) withCurrentSecrets() *definition {
	next := *d
	next.secrets = nil
	if err := next.readSecrets(); err != nil {
		return d
	}
	return &next
}

// complete checks d, which was decoded from node, and reads its secrets.
func (d *definition) complete(node *yamlfile.Node, folder string) error {
	if node.Get("rate") == nil {
		d.Rate = defaultRate
	}
	switch {
	case d.Job == "":
		return errors.New("job: is missing")
	case d.Scheme != gitHub && d.Scheme != standardWebhooks && d.Scheme != sharedToken:
		return fmt.Errorf("scheme: must be %s, %s or %s", gitHub, standardWebhooks, sharedToken)
	case d.SecretFile == "":
		return errors.New("secret_file: is missing")
	case d.Rate < 1 || d.Rate > maxRate:
		return fmt.Errorf("rate: must be from 1 to %d deliveries a second", maxRate)
	}
	for _, name := range slices.Sorted(maps.Keys(d.Params)) {
		if err := checkSource(d.Params[name]); err != nil {
			return fmt.Errorf("params.%s: %w", name, err)
		}
	}
	for _, source := range slices.Sorted(maps.Keys(d.Match)) {
		value := node.Get("match", source)
		if err := checkSource(source); err != nil || value == nil {
			return fmt.Errorf("match: %w", cmp.Or(err, errors.New(source+" has no value")))
		}
		d.Match[source] = value.Text // as it is written: 1.10 is not 1.1
	}
	if !filepath.IsAbs(d.SecretFile) {
		d.SecretFile = filepath.Join(folder, d.SecretFile)
	}
	if err := d.readSecrets(); err != nil {
		return fmt.Errorf("secret_file: %w", err)
	}
	return nil
}

func checkSource(source string) error {
	if name, ok := strings.CutPrefix(source, headerPrefix); ok && name != "" || source != "" && jsontext.Pointer(source).IsValid() {
		return nil
	}
	return fmt.Errorf("%.100q is neither a JSON pointer such as /repository/name, nor a header such as header.X-GitHub-Event", source)
}

func (d *definition) readSecrets() error {
	data, err := textfile.Load(os.Open, d.SecretFile)
	if err != nil {
		return err
	}
	for _, secret := range secretLines(data) {
		if d.Scheme == standardWebhooks {
			if secret, err = base64.StdEncoding.AppendDecode(nil, bytes.TrimPrefix(secret, []byte("whsec_"))); err != nil {
				return fmt.Errorf("%s must have whsec_ and a key in base64, as the sender shows it", d.SecretFile)
			}
		}
		if len(secret) < minSecret {
			return fmt.Errorf(`a secret in %s has fewer than %d bytes; "openssl rand -base64 32" makes one`, d.SecretFile, minSecret)
		}
		d.secrets = append(d.secrets, secret)
	}
	if len(d.secrets) == 0 {
		return fmt.Errorf("%s is empty", d.SecretFile)
	}
	return nil
}

// secretLines returns the lines of a file that are neither empty nor comments. A file's only line is
// its secret, however it begins.
func secretLines(data []byte) (lines [][]byte) {
	for line := range bytes.Lines(data) {
		if line = bytes.TrimSpace(line); len(line) > 0 {
			lines = append(lines, line)
		}
	}
	if len(lines) == 1 {
		return lines
	}
	return slices.DeleteFunc(lines, isComment)
}

func isComment(line []byte) bool { return string(line) == "#" || bytes.HasPrefix(line, []byte("# ")) }
