// Package api implements the HTTP API under /api/v1. It uses JSON. An OpenAPI
// 3.1 document (openapi.json) is generated from its types, with examples from
// examples.go. An embedded Swagger UI shows it (page.go).
//
// Lists and details come from the run history, which is slightly behind Kafka; see
// /progress. /ledger waits until it has caught up (ledger.go). The operations in states.go
// read from Kafka, within the budget of scan.Topics. Both answer through the
// interfaces of package admin, and changes go through its Writer.
//
// Each operation requires a role (register). What is outside the scope of the principal
// is omitted from lists and otherwise not found. The history does that by itself;
// handlers that read Kafka apply its Visibility (visibility.go).
// Principals who cannot edit jobs see the names of their environment variables,
// but not the values.
//
// Errors are problem documents (RFC 9457) with a routes.Code. They name the invalid field and say
// what is valid. Each job has an ETag, and changing it requires If-Match or
// If-None-Match.
//
// Limits: 1 MiB for a body, 64 MiB for a set of jobs (body.go), 500 rows on a page,
// and 1,000 dead letters in one request. A stream ends if its reader is too slow,
// who can continue with Last-Event-ID.
//
// It must never import app, web or the packages of schedulers and workers.
package api
