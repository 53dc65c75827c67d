// Package yamlfile parses YAML and JSON for every reader of files: job files,
// manifests, settings, policies and notice targets. It keeps the parser within
// limits of time and memory, and its errors quote nothing that may be a secret.
//
// split.go cuts a file into documents, and a document's long list into items.
// parse.go parses one such part, after limits.go has checked it. build.go makes nodes
// of it and resolves aliases and merge keys, strict.go adds the rules of job files,
// and decode.go fills a struct.
//
// The package is pure. Of Belfry it imports only textfile.
package yamlfile
