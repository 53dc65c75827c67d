package run

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
)

// TraceID is the ID of a trace in OpenTelemetry.
type TraceID [16]byte

// String returns the 32 hexadecimal digits by which people search for the trace.
func (t TraceID) String() string { return hex.EncodeToString(t[:]) }

// TraceID returns the trace that all attempts of the run share. It is a hash, because samplers
// expect random bits where a UUID has fixed ones. It includes the installation, because staging and
// production give a job's due time the same run ID, and often share a collector.
func (id ID) TraceID(installation string) TraceID {
	sum := sha256.Sum256([]byte(installation + "/" + string(id)))
	return TraceID(sum[:16])
}

// SpanID returns the span of an attempt. A worker that adopts the attempt derives the same.
func (id ID) SpanID(installation string, attempt int) [8]byte {
	sum := sha256.Sum256([]byte(installation + "/" + string(id) + "#" + strconv.Itoa(attempt)))
	return [8]byte(sum[:8])
}
