package jobs

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

// ExportCmd is "belfry export".
type ExportCmd struct {
	cmdutil.BackendFlags
	Jobs []string `arg:"" optional:"" name:"job" help:"Names of jobs, or patterns such as 'etl/*' (default: all)."`
	cmdutil.LabelFlag
	Cluster string `placeholder:"NAME" help:"Only jobs of this cluster."`
	Output  string `short:"o" enum:"yaml,json" default:"yaml" help:"Format of the job file: ${enum}."`
}

func (ExportCmd) Help() string {
	return `Prints a job file from which "belfry apply" makes the same jobs. ` +
		"The file includes the values of variables, so --server requires the editor role. " +
		"It does not include comments, signatures, or pauses set with \"belfry pause\".\n\nExamples:\n\n    belfry export > jobs.yaml\n" +
		"    belfry export backup\n    belfry export --label team=data -o json"
}

// Run prints a job file.
func (c *ExportCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	sel, err := c.Selector(c.Jobs...)
	if err != nil {
		return err
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	found, err := cmdutil.SelectJobs(ctx, s, k.Reader, sel)
	if err != nil {
		return err
	}
	var jobs []job.Job
	for i := range found {
		j := &found[i].Job.Job
		if c.Cluster != "" && j.Cluster != c.Cluster {
			continue
		}
		if c.Server != "" && edits.HasHiddenValues(j) {
			return hiddenValues(j.Name)
		}
		if found[i].Paused && !j.Paused {
			s.Note("%s was paused by a command, and that pause is not exported. Add paused: true to keep it paused elsewhere", j.Name)
		}
		jobs = append(jobs, *j)
	}
	if len(jobs) == 0 && c.Cluster != "" {
		return cmdutil.NotFound("cluster %s has no matching jobs", c.Cluster)
	}
	s.Progress.Say("writing the job file")
	return c.write(s, jobs)
}

func hiddenValues(name string) error {
	return fmt.Errorf("the server hides values of job %s, such as those of its variables; this command needs the role editor", name)
}

// write prints the jobs that a file can express, and returns an error about the others.
func (c *ExportCmd) write(s *cmdutil.Session, jobs []job.Job) error {
	renamed, lowered, all := edits.RenameCalendars(jobs), edits.UnifyPermits(jobs), len(jobs)
	text, err := exportText(jobs, c.Output)
	if err != nil {
		jobs = slices.DeleteFunc(jobs, func(j job.Job) bool {
			if len(j.Unknown) == 0 && edits.Writable(j) {
				return false
			}
			s.Note("%s is left out: %s", j.Name, unwritable(&j))
			return true
		})
		if text, err = exportText(jobs, c.Output); err != nil {
			return fmt.Errorf("the jobs do not fit into one file; export them in parts: %w", err)
		}
	}
	s.Progress.Stop()
	if _, err := s.Out.Write(text); err != nil {
		return fmt.Errorf("writing the job file: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(lowered)) {
		s.Note("jobs disagree about the permits of the lock %s; the file has the lowest number, %d", name, lowered[name])
	}
	for _, name := range slices.Sorted(maps.Keys(renamed)) {
		s.Note("jobs have different calendars named %s; the file calls one of them %s", renamed[name], name)
	}
	if slices.ContainsFunc(jobs, func(j job.Job) bool { return j.Signature != "" }) {
		s.Note("some of the jobs are signed; apply the file with --sign")
	}
	if len(jobs) < all {
		return fmt.Errorf("the exported file is missing %d of %s", all-len(jobs), cmdutil.Counted(all, "job"))
	}
	return nil
}

// unwritable says why a job file cannot express j.
func unwritable(j *job.Job) string {
	for _, c := range slices.Concat(j.OnlyOn, j.ExceptOn) {
		if slices.ContainsFunc(c.Rules, func(r job.Rule) bool { return r.Length > 1 }) {
			return "its calendar " + c.Name + " has a recurring event of several days, which only an iCalendar file can express"
		}
	}
	if len(j.Unknown) > 0 {
		return "it has fields of a newer release: " + strings.Join(slices.Sorted(maps.Keys(j.Unknown)), ", ")
	}
	return "the definition cannot be fully expressed in a job file"
}

// exportText returns a job file in the format yaml or json. It reads the file back, and fails unless that
// gives the same jobs.
func exportText(jobs []job.Job, format string) (text []byte, err error) {
	f := edits.NewExportFile(jobs)
	if text = []byte(f.YAML()); format == "json" {
		if text, err = exportJSON(f); err != nil {
			return nil, err
		}
	}
	set, err := jobfile.Parse([]jobfile.File{{Name: "export." + format, Data: text}})
	if problems, ok := cmdutil.AsProblems(err); ok {
		return nil, errors.New(problems[0].Message) // its position is in a file that nobody sees
	}
	if !slices.EqualFunc(jobs, set.Jobs, edits.SameJob) {
		return nil, errors.New("the exported file would not reproduce the same jobs")
	}
	return text, nil
}

// exportJSON converts f part by part, because package yamlfile limits the size of a document.
func exportJSON(f edits.ExportFile) ([]byte, error) {
	var b bytes.Buffer
	e := jsontext.NewEncoder(&b, jsontext.WithIndent("  "))
	jobs := &yamlfile.Node{Kind: yamlfile.List}
	file := &yamlfile.Node{Kind: yamlfile.Mapping}
	for i, part := range append([]string{f.Head}, f.Entries...) {
		docs, invalid := yamlfile.Load([]byte(part))
		switch {
		case invalid != nil:
			return nil, errors.New(invalid.Text())
		case len(docs) == 0:
		case i == 0:
			file.Pairs = docs[0].Pairs
		default:
			jobs.Items = append(jobs.Items, docs[0].Items...)
		}
	}
	file.Pairs = append(file.Pairs, yamlfile.Pair{Key: &yamlfile.Node{Text: "jobs"}, Value: jobs})
	for _, token := range jsonTokens(nil, file) {
		if err := e.WriteToken(token); err != nil {
			return nil, err
		}
	}
	return escapeInvisible(b.String()), nil
}

// escapeInvisible escapes the characters of a JSON text that JSON allows but a job file does not, such as DEL.
func escapeInvisible(text string) (escaped []byte) {
	for _, r := range text {
		if r > '~' && r <= 0xFFFF && !unicode.IsPrint(r) {
			escaped = fmt.Appendf(escaped, `\u%04x`, r)
		} else {
			escaped = utf8.AppendRune(escaped, r)
		}
	}
	return escaped
}

// jsonTokens appends the tokens of a node that job.Job.YAML wrote, in the order of its fields.
func jsonTokens(all []jsontext.Token, n *yamlfile.Node) []jsontext.Token {
	switch n.Kind {
	case yamlfile.Null: // the only one is working_dir: ~
		return append(all, jsontext.String(job.Home))
	case yamlfile.List:
		all = append(all, jsontext.BeginArray)
		for _, item := range n.Items {
			all = jsonTokens(all, item)
		}
		return append(all, jsontext.EndArray)
	case yamlfile.Mapping:
		all = append(all, jsontext.BeginObject)
		for _, p := range n.Pairs {
			all = jsonTokens(append(all, jsontext.String(p.Key.Text)), p.Value)
		}
		return append(all, jsontext.EndObject)
	case yamlfile.Scalar:
	}
	// The writer quotes every text that could be taken for a number or a boolean.
	switch value := jsontext.Value(n.Text); {
	case n.Plain && (n.Text == "true" || n.Text == "false"):
		return append(all, jsontext.Bool(n.Text == "true"))
	case n.Plain && value.IsValid() && value.Kind() == '0':
		number, _ := strconv.ParseFloat(n.Text, 64) // it is valid
		return append(all, jsontext.Float(number))
	}
	return append(all, jsontext.String(n.Text))
}
