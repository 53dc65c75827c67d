// Package tracing exports the spans of attempts with the OpenTelemetry SDK, by OTLP over HTTP.
//
// A span's IDs follow from its installation, run and attempt, and it is made only when the attempt
// has ended. So nothing is stored, and a worker can export an attempt that an earlier one started.
//
// Only main may import this package, or the scheduler's program would link the SDK.
package tracing
