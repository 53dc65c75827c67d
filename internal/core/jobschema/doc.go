// Package jobschema makes the JSON Schema of job files from the declarations of their fields.
// Editors complete and check job files with it. It is published as docs/schema/job-file.json.
//
// The schema describes the usual spelling of values, and no rules between fields: only package
// job decides whether a file is valid. The package is pure and imports only job.
package jobschema
