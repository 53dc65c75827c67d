package job

import "reflect"

// The versions that the fields of a job and of a run's action declare. They are collected once,
// because a version is computed for each run, and Fields builds all declarations at each call.
var (
	jobVersions = collectVersions(new(Job), Version1, true)
	runVersions = collectVersions(new(Action), Version1, false)
)

// fieldVersions has the fields of a group that can raise the version of a record.
type fieldVersions []fieldVersion

type fieldVersion struct {
	index   []int // as for reflect.Value.FieldByIndex
	version int
	parts   fieldVersions
}

// collectVersions returns the fields of an empty group that need more than the version floor, which the group itself needs.
func collectVersions(g Group, floor int, forSchedulers bool) fieldVersions {
	var all fieldVersions
	for f := range g.Fields {
		if f.SchedulersOnly && !forSchedulers {
			continue
		}
		entry := fieldVersion{index: indexOf(g, f.Value), version: f.Version}
		if f.Elem().Kind() == reflect.Struct && f.Parts() != nil { // it is always there, so only its parts count
			entry.version = floor
		}
		if parts := f.Parts(); parts != nil {
			entry.parts = collectVersions(parts, entry.version, forSchedulers)
		}
		if entry.version > floor || len(entry.parts) > 0 {
			all = append(all, entry)
		}
	}
	return all
}

// indexOf returns where the struct g has the field to which value points.
func indexOf(g Group, value any) []int {
	group := reflect.ValueOf(g).Elem()
	for _, f := range reflect.VisibleFields(group.Type()) {
		if f.IsExported() && group.FieldByIndex(f.Index).Addr().Interface() == value {
			return f.Index
		}
	}
	panic("a declared field is not in its group")
}

// of returns the highest version among the fields that are set in a struct.
func (all fieldVersions) of(group reflect.Value) int {
	version := Version1
	for i := range all {
		version = max(version, all[i].of(group.FieldByIndex(all[i].index)))
	}
	return version
}

// of returns the version that a value of the field needs.
func (f *fieldVersion) of(value reflect.Value) int {
	kind := value.Kind()
	isCollection := kind == reflect.Slice || kind == reflect.Map
	switch {
	case kind == reflect.Struct && len(f.parts) > 0:
		return f.parts.of(value)
	case isCollection && value.Len() == 0, value.IsZero():
		return Version1
	case len(f.parts) == 0:
		return f.version
	case kind == reflect.Pointer:
		return max(f.version, f.parts.of(value.Elem()))
	}
	version := f.version
	for _, entry := range value.Seq2() {
		version = max(version, f.parts.of(entry))
	}
	return version
}
