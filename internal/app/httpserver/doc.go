// Package httpserver listens on the HTTP addresses of a process: --http, --metrics-addr and --pprof-addr. Each is an
// optional part, so jobs run while its port is taken. The package knows nothing of the pages or the API, whose
// handler it is given.
//
//	options.go      the settings of --http, and their check
//	address.go      Address binds --http, and serves a handler there
//	endpoint.go     Endpoint says under which URL and names people reach it
//	certificate.go  Certificate presents --http-cert, and follows its renewals
//	side.go         the addresses for metrics and profiles, which need no login
//	health.go       /healthz and /readyz
//	connections.go  limits the connections of an address, and closes idle ones to make room
package httpserver
