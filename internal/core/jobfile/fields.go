package jobfile

import (
	"maps"
	"reflect"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// integers reads one whole number or a list of them.
func (r *reader) integers(d *draft, field string, n *node, into *[]int) {
	items := []*node{n}
	if n != nil && n.Kind == list {
		items = n.Items
	}
	*into = nil
	for i, item := range items {
		*into = append(*into, 0)
		r.integer(d, job.IndexPath(field, i), item, &(*into)[i])
	}
}

// http reads a request. The fields that may name secrets have forms of their own.
func (r *reader) http(d *draft, path string, n *node, h *job.HTTP) {
	for _, kv := range r.parts(d, path, n, keysOf(h, false)) {
		switch at := path + "." + kv.Key.Text; {
		case kv.Value == nil: // already reported
			d.broke(at)
		case kv.Key.Text == "headers":
			r.textsAndSecrets(d, at, kv.Value, &h.Headers, &h.SecretHeaders)
		case kv.Key.Text == "body" && isJSONTemplate(n, kv.Value):
			h.Body = r.json(d, at, kv.Value)
		case kv.Key.Text == "body" && kv.Value.Kind != scalar:
			r.fail(d, r.source.at(kv.Value), at, "expected a string, found "+found(kv.Value), `JSON needs quotes, as in '{"a": 1}'`)
		default:
			f, _ := lookup(h, kv.Key.Text)
			r.value(d, at, &f, kv.Value)
		}
	}
}

// message reads a Kafka message.
func (r *reader) message(d *draft, path string, n *node, m *job.Message) {
	for _, kv := range r.parts(d, path, n, keysOf(m, false)) {
		at := path + "." + kv.Key.Text
		if kv.Key.Text == "value" && isJSONTemplate(n, kv.Value) {
			m.Value = r.json(d, at, kv.Value)
			continue
		}
		f, _ := lookup(m, kv.Key.Text)
		r.value(d, at, &f, kv.Value)
	}
}

// onlySecret reads a field that must name a secret.
func (r *reader) onlySecret(d *draft, path string, n *node) string {
	const example = "as in {secret: billing/hook}"
	if n == nil { // already reported
		d.broke(path)
		return ""
	}
	if n.Kind != mapping {
		r.fail(d, r.source.at(n), path, "expected a secret, found "+found(n), example)
		return ""
	}
	name := r.secret(d, path, n)
	if name == "" && !d.broken[path] {
		r.fail(d, r.source.at(n), path, "names no secret", example)
	}
	return name
}

const emptyScheduleHint = "leave the field out if the job should only run on request"

// schedule reads one expression or a list of them.
func (r *reader) schedule(d *draft, field string, n *node) string {
	if n.Kind != list {
		return r.expression(d, field, n)
	}
	if len(n.Items) == 0 {
		r.fail(d, r.source.at(n), field, "is empty", emptyScheduleHint)
	}
	entries := make([]string, len(n.Items))
	for i, item := range n.Items {
		path := job.IndexPath(field, i)
		entries[i] = r.expression(d, path, item)
		if d.broken[path] {
			d.broke(field)
			continue
		}
		d.places.set(path, r.source.at(item))
		if len(n.Items) == 1 {
			d.places.set(field, r.source.at(item))
		}
	}
	return schedule.Join(entries)
}

func (r *reader) expression(d *draft, path string, n *node) (text string) {
	r.text(d, path, n, &text)
	if d.broken[path] {
		return ""
	}
	if n.Tabbed != "" && len(strings.Fields(n.Tabbed)) != len(strings.Fields(n.Text)) {
		text = n.Tabbed
	}
	text = schedule.Normalise(strings.TrimRight(text, "\n"))
	if text == "" {
		r.fail(d, r.source.at(n), path, "is empty", emptyScheduleHint)
	}
	return text
}

// needs reads one need or a list of them. A need is a name, or a mapping.
func (r *reader) needs(d *draft, field string, n *node) {
	items := []*node{n}
	if n.Kind == list {
		items = n.Items
	}
	d.job.Needs = nil
	for i, item := range items {
		d.job.Needs = append(d.job.Needs, job.Need{})
		path, need := job.IndexPath(field, i), &d.job.Needs[i]
		if item == nil || item.Kind != scalar {
			r.entry(d, path, item, need)
			job.ClearImplied(need) // a default that is written out does not change the version
			continue
		}
		d.places.set(path, r.source.at(item))
		d.places.set(path+".job", r.source.at(item))
		r.text(d, path+".job", item, &need.Job)
	}
}

// params reads parameters. Each replaces the one of the same name in the defaults.
func (r *reader) params(d *draft, path string, n *node, into *job.Params) {
	for _, kv := range r.parts(d, path, n, nil) {
		var p job.Param
		r.entry(d, path+"."+kv.Key.Text, kv.Value, &p)
		job.ClearImplied(&p)
		if *into == nil {
			*into = job.Params{}
		}
		(*into)[kv.Key.Text] = p
	}
}

// FileFields returns the fields that a job can have in a job file. The parts of a group follow
// it, with names such as catch_up.policy and params.NAME.type.
func FileFields() []job.Field { return fileFields(new(draft), "") }

func fileFields(g job.Group, prefix string) (all []job.Field) {
	for f := range g.Fields {
		if f.Name = prefix + f.Name; !f.RecordOnly {
			all = append(all, f)
		}
		if part := f.Parts(); part != nil && f.Elem().Kind() == reflect.Map {
			all = append(all, fileFields(part, f.Name+".NAME.")...)
		} else if part != nil && f.Elem().Kind() != reflect.Slice {
			all = append(all, fileFields(part, f.Name+".")...)
		}
	}
	return all
}

// lookup returns the field of g that job files call name.
func lookup(g job.Group, name string) (job.Field, bool) {
	for f := range g.Fields {
		if f.Name == name {
			return f, !f.RecordOnly
		}
	}
	return job.Field{}, false
}

// keysOf returns the keys that g has in job files, or in their defaults.
func keysOf(g job.Group, inDefaults bool) []string {
	var keys []string
	for f := range g.Fields {
		if !f.RecordOnly && !(inDefaults && f.PerJob) {
			keys = append(keys, f.Name)
		}
	}
	return keys
}

// cloneMaps gives g maps of its own.
func cloneMaps(g job.Group) {
	for f := range g.Fields {
		switch v := f.Value.(type) {
		case *map[string]string:
			*v = maps.Clone(*v)
		case *job.Params:
			*v = maps.Clone(*v)
		case job.Group:
			cloneMaps(v)
		}
	}
}

// notify reads one rule or a list of them.
func (r *reader) notify(d *draft, field string, n *node) {
	items := []*node{n}
	switch n.Kind {
	case list:
		items = n.Items
	case mapping:
	case scalar, nothing:
		r.fail(d, r.source.at(n), field, "expected a list of rules, found "+found(n), "write it as in [{when: failed, to: chat}]")
		return
	}
	d.job.Notify = nil
	for i, item := range items {
		d.job.Notify = append(d.job.Notify, job.Notify{})
		r.entry(d, job.IndexPath(field, i), item, &d.job.Notify[i])
	}
}
