// Package fetch looks up offsets and reads topics, without a consumer group. It does not know
// the meaning of records. It keeps two rules:
//
//   - The end of a partition counts only if it comes from the current leader (metadata.Locate).
//   - A question about some partitions does not depend on the others.
package fetch
