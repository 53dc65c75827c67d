package disk

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
)

// jsonOptions makes JSON read and write as kfake's does, with which Belfry shares the files of a data folder.
func jsonOptions() json.Options {
	return json.JoinOptions(
		json.Deterministic(true), json.FormatNilSliceAsNull(true), json.FormatNilMapAsNull(true),
		jsontext.AllowInvalidUTF8(true), jsontext.EscapeForHTML(true), jsontext.EscapeForJS(true),
	)
}

// Marshal returns the JSON of v for a file of the data folder or of a backup.
func Marshal(v any) ([]byte, error) { return json.Marshal(v, jsonOptions()) }

// Unmarshal decodes such JSON.
func Unmarshal(text []byte, v any) error { return json.Unmarshal(text, v, jsonOptions()) }
