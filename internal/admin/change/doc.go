// Package change writes the records of a change to Kafka on behalf of a principal, with their audit records. The writers of
// all nouns write through its Author. It checks no rights itself.
//
//   - An audit record is written before its change, or in the same transaction. If the change then fails, another audit
//     record says so.
//   - A change that has begun to write is completed although its caller has gone (Complete).
//   - Nothing about jobs is written to a Kafka that they have left (ErrMoved), and nothing in a dry run (ErrWouldSend).
package change
