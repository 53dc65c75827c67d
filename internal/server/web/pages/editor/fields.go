package editor

import (
	"reflect"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// fieldHelp is a row of the editor's list of fields, from which editor.js completes.
type fieldHelp struct {
	Name, Help, Values, Default string

	Kind  string // "mapping" or "list" if the value usually begins on the next line
	Words string // the values to offer, with blanks between them
}

// Path returns the keys that lead to the field, with * for those that users choose.
func (f fieldHelp) Path() string { return strings.NewReplacer("[]", "", "NAME", "*").Replace(f.Name) }

// Fields returns the editor's list of fields.
func (b editBody) Fields() []fieldHelp {
	var rows []fieldHelp
	for _, f := range jobfile.FileFields() {
		rows = append(rows, b.helpOf(&f))
		if rows[len(rows)-1].Kind != "list" {
			continue
		}
		for part := range f.Parts().Fields {
			part.Name = f.Name + "[]." + part.Name
			rows = append(rows, b.helpOf(&part))
		}
	}
	return rows
}

func (b editBody) helpOf(f *job.Field) fieldHelp {
	plain := strings.NewReplacer("`", "").Replace
	row := fieldHelp{Name: f.Name, Help: plain(f.Help), Values: plain(f.ValuesText()), Default: plain(f.DefaultText()), Words: strings.Join(f.Words(), " ")}
	_, byName := f.Value.(*[]job.Calendar)
	switch kind := f.Elem().Kind(); {
	case byName:
	case f.Name == "cluster":
		row.Words = strings.Join(b.Clusters, " ")
	case f.Name == "notify[].to":
		row.Words = strings.Join(b.targets, " ")
	case kind == reflect.Bool:
		row.Words = "true false"
	case kind == reflect.Slice && f.Parts() != nil:
		row.Kind = "list"
	case kind == reflect.Map || f.Parts() != nil:
		row.Kind = "mapping"
	}
	return row
}
