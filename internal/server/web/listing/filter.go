package listing

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/server/web/forecast"
)

// Choice is a link in a row of filters.
type Choice struct {
	Word, Href string
	On         bool
}

// Option is a value that a filter offers. Word is empty if the value is shown as it is.
type Option struct{ Value, Word string }

// Choices returns a link for each option, which sets key and keeps the rest of the address.
func (l List) Choices(key string, options ...Option) (links []Choice) {
	for _, o := range options {
		links = append(links, Choice{Word: cmp.Or(o.Word, o.Value), Href: l.With(key, o.Value), On: l.Query.Get(key) == o.Value})
	}
	return links
}

// Picker is a filter with a menu of values.
type Picker struct {
	Label, Name, Value string
	Options            []Option
}

// PickerOf returns a filter that offers the values in alphabetical order, and the current one.
func PickerOf(label, name, value string, values []string) Picker {
	p := Picker{Label: label, Name: name, Value: value}
	for _, v := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(values, []string{value})))) {
		if v != "" {
			p.Options = append(p.Options, Option{Value: v})
		}
	}
	return p
}

// ClusterPicker offers the clusters that have jobs.
func ClusterPicker(f *forecast.Forecast, value string) Picker {
	return PickerOf("Cluster", "cluster", value, f.Clusters)
}
