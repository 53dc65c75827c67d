// Package serving assembles a server within a process, for belfry server and belfry up. It connects the packages
// below internal/server to each other and to the optional parts, and has no page or route of its own.
//
//	parts.go    OpenParts opens the certificate, single sign-on and the files, before Kafka is there
//	server.go   Start binds the address and wires the routes
//	history.go  opens the history in the background, with the web interface and the API that read it
//	hooks.go    receives webhooks, also while the history is down
//	notices.go  delivers notices, also in a process without a web address
//	key.go      reads or creates the session key
package serving
