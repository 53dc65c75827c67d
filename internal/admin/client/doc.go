// Package client implements admin.Inspector and admin.Writer with a server's API (package api). Package routes has the
// paths.
//
// The server's problem documents become the errors of the nouns, such as *jobs.NotFoundError, and otherwise a *ProblemError.
// The client goes by their status and their code, never by their text.
//
// A proxy may stand in front of the server. Its errors name it, and an answer that is not Belfry's is no success
// (foreign.go). When a stream is interrupted, the client continues after the last event that it received.
//
// It must not use Kafka or the run history.
package client
