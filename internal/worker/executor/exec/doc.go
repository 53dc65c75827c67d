// Package exec runs commands as processes of the worker's host. It decides on a
// command's environment, user, directory and cgroup, stops it when asked to, and
// reports how it ended.
//
// The processes that descend from a command are its tree. The tree ends with the command,
// and with the worker if that dies: on Linux a keeper (package keeper) starts the commands and
// ends their trees. Only the daemons of a command that has ended by itself may live on. Where there is cgroup v2, a cgroup for each
// command measures what its tree uses.
//
// A command with Linger is started by the worker itself. The processes that it leaves
// in the background live on when it ends or the worker dies. A stop or a timeout ends
// its process group.
//
// Without a keeper the worker starts all commands itself. That is so on other systems,
// and where a keeper cannot be started, which is logged. Then the tree consists of the
// process group and the cgroup. Without a cgroup, a process that calls setsid survives
// its command, but no longer holds up the run's output. When the worker dies, Linux
// kills the command itself; the rest of its cgroup is killed when a worker of the same
// name starts.
//
// The package must never import Kafka, the worker, or anything of Belfry
// but blocking, executor, job, keeper, run and script: it knows commands, not where they come from.
package exec
