package web

import (
	"cmp"
	"slices"
)

// offeredLabels is the number of labels that a filter suggests.
const offeredLabels = 200

// choice is a link in a row of filters.
type choice struct {
	Word, Href string
	On         bool
}

// option is a value that a filter offers. Word is empty if the value is shown as it is.
type option struct{ Value, Word string }

// choices returns a link for each option, which sets key and keeps the rest of the address.
func (l listing) choices(key string, options ...option) (links []choice) {
	for _, o := range options {
		links = append(links, choice{Word: cmp.Or(o.Word, o.Value), Href: l.with(key, o.Value), On: l.query.Get(key) == o.Value})
	}
	return links
}

// picker is a filter with a menu of values.
type picker struct {
	Label, Name, Value string
	Options            []option
}

// pickerOf returns a filter that offers the values in alphabetical order, and the current one.
func pickerOf(label, name, value string, values []string) picker {
	p := picker{Label: label, Name: name, Value: value}
	for _, v := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(values, []string{value})))) {
		if v != "" {
			p.Options = append(p.Options, option{Value: v})
		}
	}
	return p
}

func (f *forecast) clusterPicker(value string) picker {
	return pickerOf("Cluster", "cluster", value, f.clusters)
}

func (f *forecast) labelPicker(value string) picker {
	p := picker{Label: "Labels", Name: "label", Value: value}
	for _, l := range f.commonLabels(offeredLabels) {
		p.Options = append(p.Options, option{l.Label, counted(l.Jobs, "job")})
	}
	return p
}

// rowForm is the form that the buttons of an action in all rows submit. Forms cannot be nested, and
// the rows may be in the form for selected ones.
type rowForm struct {
	ID, Action, Next, Seen string
	Filter                 map[string]string // not nil if it acts on all jobs that match
}

// RowForm returns the form of an action, whose ID is "do-" and the action.
func (v *framed) RowForm(action string) rowForm {
	return rowForm{ID: "do-" + action, Action: action, Next: v.Self, Seen: v.Now.ISO}
}

// FolderForm is like RowForm, for the jobs of a folder that match a filter. Its ID ends in "-all".
func (v *framed) FolderForm(action string, filter map[string]string) rowForm {
	return rowForm{ID: "do-" + action + "-all", Action: action, Next: v.Self, Filter: filter}
}
