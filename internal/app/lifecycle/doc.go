// Package lifecycle starts and stops what a process consists of, and keeps its optional parts open. It knows no role,
// and must not import the other packages of app.
//
//	stack.go       Stack stops things in the reverse order of their start
//	group.go       Group runs goroutines, and ends the process when one of them fails
//	parts.go       Parts opens the optional parts in the background, and retries those that are down
//	result.go      isMistake decides whether a part's failure ends the process
//	worked.go      WorkedSettings remembers across restarts which settings have worked
//	part_kinds.go  the names of the parts, and the words in which status reports them
//	health.go      Health collects the reasons why the process is not ready
//
// # Optional parts
//
// Jobs never wait for an optional part, such as the web address or the file of notice targets. Everything is optional
// except Kafka or the data folder, the scheduler, the worker, the settings, the time zones, the policy and the trusted keys.
//
// A part can fail for two reasons. A mistake, such as a typo in a path, ends the process at its start, while somebody
// is watching. An outage, such as a share that is not mounted after a reboot, is reported and retried while the jobs run.
package lifecycle
