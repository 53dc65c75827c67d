// Package front stands between the embedded broker and its clients.
//
//   - It only passes on requests that kfake can answer, because others make kfake panic (frame.go).
//   - It limits the number of connections, and the time for authentication, requests, answers and idling.
//     It continues to accept connections after errors (front.go, conn.go).
//   - Hosts come through a second listener, with mutual TLS (hosts.go). They can only send the requests
//     of a worker (host_requests.go).
//   - It holds an answer back for as long as the broker asks (hold.go).
//
// The package must not import another package of the broker.
package front
