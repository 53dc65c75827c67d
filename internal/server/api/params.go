package api

import (
	"bytes"
	"encoding/json/v2"

	"github.com/danielgtaylor/huma/v2"
)

// paramValues are the values of a job's parameters in a request, by name.
type paramValues map[string]paramValue

// texts returns the values as package admin takes them.
func (p paramValues) texts() map[string]string {
	all := make(map[string]string, len(p))
	for name, value := range p {
		all[name] = string(value)
	}
	return all
}

// paramValue is a string, or a number or boolean as it is written in JSON.
type paramValue string

// Schema implements huma.SchemaProvider.
func (paramValue) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{AnyOf: []*huma.Schema{{Type: huma.TypeString}, {Type: huma.TypeInteger}, {Type: huma.TypeBoolean}}}
}

// UnmarshalJSON implements json.Unmarshaler. The schema has refused all other types.
func (v *paramValue) UnmarshalJSON(text []byte) error {
	if bytes.HasPrefix(text, []byte(`"`)) {
		return json.Unmarshal(text, (*string)(v))
	}
	*v = paramValue(text)
	return nil
}
