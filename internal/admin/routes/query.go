package routes

import (
	"maps"
	"net/url"

	"github.com/zitadel/schema"
)

// queryTag is the tag with which a field of a filter names its parameter. The API's framework reads it too.
const queryTag = "query"

// EncodeQuery returns the parameters for the fields of a filter that are not empty. filter is a struct of strings.
func EncodeQuery(filter any) url.Values {
	encoder := schema.NewEncoder()
	encoder.SetAliasTag(queryTag)
	query := url.Values{}
	_ = encoder.Encode(filter, query) // strings cannot fail
	maps.DeleteFunc(query, func(name string, _ []string) bool { return query.Get(name) == "" })
	return query
}

// DecodeQuery is the inverse of EncodeQuery. It ignores parameters for which the filter has no field.
func DecodeQuery[Filter any](query url.Values) Filter {
	decoder := schema.NewDecoder()
	decoder.SetAliasTag(queryTag)
	decoder.IgnoreUnknownKeys(true)
	var filter Filter
	_ = decoder.Decode(&filter, query) // strings cannot fail
	return filter
}
