package topic_test

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"flag"
	"fmt"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/cockroachdb/datadriven" // defines -rewrite, as in other packages
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// generated requires that a file is what update makes of it. With -rewrite it writes the file.
func generated(t *testing.T, name string, update func(text []byte) []byte) {
	t.Helper()
	path := repo.Path(t, name)
	is := read(t, path)
	want := update(is)
	if flag.Lookup("rewrite").Value.String() == "true" {
		require.NoError(t, os.WriteFile(path, want, 0o600))
		return
	}
	require.Equal(t, string(want), string(is), "%s differs from the declarations of fields; run this test with -rewrite", name)
}

// TestGeneratedSchemas makes the parts of the schemas that describe a job, or a run's copy of it.
func TestGeneratedSchemas(t *testing.T) {
	edit := func(name string, change func(root *object)) {
		generated(t, "docs/schema/"+name, func(text []byte) []byte {
			var root object
			require.NoError(t, json.Unmarshal(text, &root))
			change(&root)
			text, err := json.Marshal(&root, jsontext.WithIndent("  "))
			require.NoError(t, err)
			return append(text, '\n')
		})
	}
	definition := func(description string) *object {
		s := &object{{"type", "object"}, {"description", description}}
		return s.describe(new(job.Job)).set("anyOf", anyAction())
	}
	edit("job.json", func(root *object) {
		root.at("properties").set("job", definition("the job; a field left out has its default, as in a jobs file"))
	})
	edit("command.json", func(root *object) {
		root.at("properties").set("definition", definition("replay: the definition that the run used"))
	})
	var ofRun *object
	edit("run.json", func(root *object) {
		ofRun = root.at("properties")
		for f := range new(job.Job).Fields {
			if copiedToRuns(f.Key()) {
				ofRun.set(f.Key(), schemaOf(&f))
			}
		}
		root.set("anyOf", anyAction())
		ofRun.at("timeout_ms").set("maximum", job.MaxDuration.Milliseconds())
	})
	edit("dead.json", func(root *object) { root.at("properties").at("run_record").set("properties", ofRun) })
}

// anyAction returns the alternatives of which a job or a run must fulfil one.
func anyAction() []*object {
	with := func(key string, condition *object) *object {
		return &object{{"required", []string{key}}, {"properties", &object{{key, condition}}}}
	}
	return []*object{
		with("command", &object{{"minItems", 1}}), with("isolation", &object{{"const", job.IsolationContainer}}),
		with("http", &object{}), with("kafka", &object{}), with("kubernetes", &object{}),
	}
}

// copiedToRuns reports whether runs have this field of their job, with the same meaning.
func copiedToRuns(key string) bool {
	for f := range new(job.Action).Fields {
		if f.Key() == key {
			return true
		}
	}
	return key == "on_lost" || key == "on_worker_exit"
}

// describe adds the fields of g to the schema s.
func (s *object) describe(g job.Group) *object {
	var required []string
	properties := &object{}
	for f := range g.Fields {
		if f.Required {
			required = append(required, f.Key())
		}
		properties.set(f.Key(), schemaOf(&f))
	}
	if required != nil {
		s.set("required", required)
	}
	return s.set("properties", properties)
}

func schemaOf(f *job.Field) *object {
	description := f.Help
	if absent := defaultInRecords(f); absent != "" {
		description += " Absent: " + absent + "."
	}
	s := &object{{"type", typeOf(f)}, {"description", strings.ReplaceAll(description, "`", "")}}
	switch typeOf(f) {
	case "string":
		if _, instant := f.Value.(*time.Time); instant {
			s.set("format", "date-time")
		} else if f.Name == "from" && !f.Required { // of a rule
			s.set("format", "date")
		}
		return s.text(f.Words(), f.Required, int(f.Max))
	case "integer", "number":
		least, most := f.Min, f.Max
		if _, isDuration := f.Value.(*time.Duration); isDuration { // records count milliseconds
			least, most = least/1e6, most/1e6
		}
		s.set("minimum", 0) // which means the default
		if f.NotEmpty {
			s.set("minimum", least)
		}
		return s.setIf(most > 0, "maximum", most)
	case "array":
		items := (&object{{"type", "string"}}).text(f.Words(), f.MaxEntry > 0, f.MaxEntry)
		if f.Parts() != nil {
			items = (&object{{"type", "object"}}).describe(f.Parts())
		}
		return s.setIf(f.Required, "minItems", 1).setIf(f.Max > 0, "maxItems", f.Max).set("items", items)
	case "object":
		if f.Parts() != nil && f.Elem().Kind() == reflect.Map {
			return s.set("additionalProperties", (&object{{"type", "object"}}).describe(f.Parts()))
		}
		if f.Parts() != nil {
			return s.describe(f.Parts())
		}
		s.set("additionalProperties", &object{{"type", "string"}})
	}
	return s
}

func (s *object) text(words []string, required bool, most int) *object {
	return s.setIf(words != nil, "enum", words).setIf(required && most > 0, "minLength", 1).setIf(most > 0, "maxLength", most)
}

// typeOf returns the type of a field in JSON.
func typeOf(f *job.Field) string {
	switch f.Value.(type) {
	case *time.Duration:
		return "number"
	case *time.Time:
		return "string"
	}
	return map[reflect.Kind]string{
		reflect.String: "string", reflect.Bool: "boolean", reflect.Int: "integer", reflect.Int64: "integer", reflect.Float64: "number",
		reflect.Slice: "array", reflect.Map: "object", reflect.Struct: "object", reflect.Pointer: "object",
	}[f.Elem().Kind()]
}

func defaultInRecords(f *job.Field) string {
	if d, ok := f.Default.(time.Duration); ok {
		return fmt.Sprintf("`%d`", d.Milliseconds())
	}
	if f.Name == "cluster" {
		return "`cluster-a`, in version 0"
	}
	return f.DefaultText()
}

// TestGeneratedTables makes the tables of fields in the manual.
func TestGeneratedTables(t *testing.T) {
	generated(t, "docs/reference/jobs.md", func(text []byte) []byte {
		var b strings.Builder
		b.WriteString("| field | meaning | values | default |\n|---|---|---|---|\n")
		for _, f := range jobfile.FileFields() {
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", f.Name, strings.ReplaceAll(meaning(&f), "(../reference/", "("), f.ValuesText(), f.DefaultText())
		}
		return between(t, text, "fields", b.String())
	})
	generated(t, "docs/internals/protocol.md", func(text []byte) []byte {
		var copied []string
		for f := range new(job.Action).Fields {
			copied = append(copied, "`"+f.Key()+"`")
		}
		return between(t, text, "action", "A run's action is copied from its [job](#job): "+strings.Join(copied, ", ")+".\n")
	})
}

func meaning(f *job.Field) string {
	if f.Page == "" {
		return f.Help
	}
	page, section, _ := strings.Cut(f.Page, "#")
	return fmt.Sprintf("%s See [%s](../%s).", f.Help, strings.ReplaceAll(cmp.Or(section, strings.TrimSuffix(path.Base(page), ".md")), "-", " "), f.Page)
}

// between replaces what stands between the two comments that mark a generated part of a page.
func between(t *testing.T, page []byte, name, text string) []byte {
	t.Helper()
	at := regexp.MustCompile(`(?s)<!-- generated: ` + name + ` -->\n(.*?)<!-- end -->`).FindSubmatchIndex(page)
	require.NotNil(t, at, name)
	return bytes.Join([][]byte{page[:at[2]], []byte(text), page[at[3]:]}, []byte("\n"))
}

// object is a JSON object that keeps the order of its members.
type object []property

type property struct {
	name  string
	value any
}

func (s *object) index(name string) int {
	return slices.IndexFunc(*s, func(p property) bool { return p.name == name })
}

func (s *object) at(name string) *object { return (*s)[s.index(name)].value.(*object) }

func (s *object) set(name string, value any) *object { return s.setIf(true, name, value) }

func (s *object) setIf(wanted bool, name string, value any) *object {
	if i := s.index(name); wanted && i >= 0 {
		(*s)[i].value = value
	} else if wanted {
		*s = append(*s, property{name, value})
	}
	return s
}

func (s *object) MarshalJSONTo(enc *jsontext.Encoder) error {
	err := enc.WriteToken(jsontext.BeginObject)
	for _, p := range *s {
		err = cmp.Or(err, enc.WriteToken(jsontext.String(p.name)), json.MarshalEncode(enc, p.value))
	}
	return cmp.Or(err, enc.WriteToken(jsontext.EndObject))
}

func (s *object) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	_, err := dec.ReadToken()
	for err == nil && dec.PeekKind() != '}' {
		p := property{value: new(jsontext.Value)}
		err = json.UnmarshalDecode(dec, &p.name)
		if dec.PeekKind() == '{' {
			p.value = new(object)
		}
		err = cmp.Or(err, json.UnmarshalDecode(dec, p.value))
		*s = append(*s, p)
	}
	_, end := dec.ReadToken()
	return cmp.Or(err, end)
}
