// Package shim owns commands that outlive their worker. A shim is a small process, one for
// each such command. It executes the command, and keeps what the command writes and how it
// ends until a worker has written that to Kafka.
//
// A shim is the worker's own program, run again as a hidden subcommand (Main). Session is
// the worker's side.
//
// # Who attends a shim
//
//	  Start                    a later worker: Find
//	    │                               │
//	    ▼     its process ends          ▼
//	attended ──────────────────▶ alone ──▶ attended ──▶ …
//	                               │
//	                               ▼  Spec.Alone after the last contact
//	                         the command is ended
//
// A worker that attends a shim says every second how long ago Kafka last answered it. Once
// the worker is silent, the shim ends the command Spec.Alone after that answer: from then on
// a shard may start the run elsewhere. While the worker lives, it decides itself.
//
// A later worker attends the shim from the moment when it says so, and not when it
// connects: before that the log does not say that it has taken the command over.
//
// # How they find each other
//
// The first worker passes its socket on. Later ones connect to a socket in the abstract
// namespace of Linux, whose name contains the installation, the worker and the run. It leaves no
// file behind. Both sides refuse a process of another user.
//
// # Bounds
//
//	output kept             the attempt's OutputLimit (1 MiB by default), and 128 KiB
//	wait for a worker to    endWait or Spec.Alone after the last contact, unless one is connected
//	take the end
//	a message               1 GB, the bound of encoding/gob
package shim
