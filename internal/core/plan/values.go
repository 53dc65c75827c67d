package plan

import (
	"encoding/json/v2"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
)

// ValueChange is the old and the new value of a field, such as http.url or env.MODE. A side on which
// the field is not set is empty.
type ValueChange struct {
	Field string `json:"field"`
	Was   string `json:"was,omitempty"`
	Now   string `json:"now,omitempty"`
}

// Values returns the values in which two definitions differ, sorted by field, without source and
// signature. Of sensitive values it only says that they differ.
func Values(before, after *job.Job) (changes []ValueChange) {
	before, after = audit.Hide(before, after)
	was, now := textsOf(*before), textsOf(*after)
	all := maps.Clone(was)
	maps.Copy(all, now)
	for _, field := range slices.Sorted(maps.Keys(all)) {
		if was[field] != now[field] {
			changes = append(changes, ValueChange{field, was[field], now[field]})
		}
	}
	return changes
}

// texts holds the values of a job by the paths of their fields.
type texts map[string]string

func textsOf(j job.Job) texts {
	j.Source, j.Signature = "", ""
	t := texts{}
	t.addGroup("", &j)
	if c := j.Command; len(c) == 3 && c[0] == "/bin/sh" && c[1] == "-c" {
		t["command"] = c[2]
	}
	if j.NoLinger {
		delete(t, "no_linger")
		t["linger"] = "false"
	}
	return t
}

func (t texts) addGroup(prefix string, g job.Group) {
	for f := range g.Fields {
		if v := f.Elem(); !v.IsZero() {
			t.add(prefix+f.Name, v)
		}
	}
}

func (t texts) add(path string, v reflect.Value) {
	v = reflect.Indirect(v)
	own := reflect.New(v.Type()) // the entries of a map have no address
	own.Elem().Set(v)
	group, isGroup := reflect.TypeAssert[job.Group](own)
	duration, isDuration := reflect.TypeAssert[time.Duration](v)
	switch {
	case isGroup:
		t.addGroup(path+".", group)
	case isDuration:
		t[path] = job.FormatDuration(duration)
	case v.Kind() == reflect.Map:
		for key, entry := range v.Seq2() {
			t.add(path+"."+key.String(), entry)
		}
	case v.Kind() == reflect.Slice && (v.Len() == 0 || v.Type().Elem().Kind() == reflect.Struct):
		for i := range v.Len() {
			t.add(fmt.Sprintf("%s[%d]", path, i), v.Index(i))
		}
	case v.Kind() == reflect.Slice || v.IsZero():
		text, _ := json.Marshal(v.Interface(), job.Canonical()) // the job's record has it too
		t[path] = string(text)
	default:
		t[path] = fmt.Sprint(v.Interface())
	}
}
