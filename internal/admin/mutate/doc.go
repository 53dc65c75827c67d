// Package mutate implements admin.Writer on Kafka: it writes jobs, sends requests to
// their shards and manages tokens. No other code writes jobs or requests.
//
// A writer belongs to a principal (As) and checks its role and scope, so callers
// cannot forget to do so. Each change has an audit record, which is written
// before the change or in the same transaction. A change that has begun to write is
// completed although its caller has gone (admin.CompleteChange).
//
// PutJob and DeleteJob write a job and its audit record in a transaction. All
// editors of a shard share a transactional ID, so a later editor fences an
// earlier one. If several people edit the same version of a job, exactly one of
// them succeeds. Apply, which writes the jobs of files, overwrites earlier
// edits and does not use such transactions. A watched folder leaves an edit alone
// until the definition that it replaced changes (Override).
//
// The package must never import the packages of schedulers and workers, HTTP
// packages, or the history.
//
// # What you might not expect
//
//   - A rerun takes its variables from the original request (prepareRerun), because events do not hold
//     them.
//   - A named set is only a form of a job's source (job.SetFolder). review adds values, owners and
//     warnings to a plan.
//   - Every way of editing a job calls StateWarnings, which holds the edit against the job's timers.
//   - Adding a host writes its record to the topic access. On a Kafka it also makes a user with
//     kafka.HostRights. In "belfry up", app's upHosts follows the records and makes those users.
package mutate
