// Package fetch looks up offsets and reads topics, without a consumer group. It does not know
// the meaning of records.
package fetch
