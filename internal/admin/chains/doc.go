// Package chains starts runs on request: one run, a backfill of past due times, or a repair of what has failed. Each can
// include the jobs downstream, and is then a chain.
//
// Package chain in core plans what each job must run. This package reads the facts for that plan, and sends one ordinary
// request to each job. No record describes a chain as a whole: Status finds it again by the ID in those requests.
package chains
