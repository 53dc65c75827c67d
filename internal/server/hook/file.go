package hook

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/belfry-cron/belfry/internal/core/textfile"
	"github.com/belfry-cron/belfry/internal/core/yamlfile"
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
}

// Check returns what is wrong with a file of hooks or with its secrets, or nil.
func Check(path string) error {
	_, err := load(path)
	return err
}

// load returns the hooks of a file by name.
func load(path string) (map[string]*definition, error) {
	if path == "" {
		return map[string]*definition{}, nil
	}
	data, err := textfile.Load(os.Open, path)
	if err != nil {
		return nil, err
	}
	var file struct {
		Hooks map[string]definition `yaml:"hooks"`
	}
	root, err := yamlfile.Decode(data, &file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if root.Get("hooks") == nil {
		return nil, fmt.Errorf("%s: hooks: is missing; write hooks: {} for none", path)
	}
	hooks, validName := map[string]*definition{}, regexp.MustCompile(`^[A-Za-z0-9][\w.-]{0,62}$`)
	var problems []error
	for _, pair := range root.Get("hooks").Pairs {
		name, d := pair.Key.Text, file.Hooks[pair.Key.Text]
		if err = d.complete(pair.Value, filepath.Dir(path)); !validName.MatchString(name) {
			err = errors.New("a name has up to 63 letters, digits and . _ -")
		}
		if hooks[name] = &d; err != nil {
			problems = append(problems, fmt.Errorf("%s:%d: hook %.63q: %w", path, pair.Key.Line, name, err))
		}
	}
	return hooks, errors.Join(problems...)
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
	for name, source := range d.Params {
		if err := checkSource(source); err != nil {
			return fmt.Errorf("params.%s: %w", name, err)
		}
	}
	for source := range d.Match {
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
	for line := range bytes.Lines(data) {
		secret := bytes.TrimSpace(line)
		if len(secret) == 0 {
			continue
		}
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
