// Package keeper starts a worker's commands and makes sure that only their
// daemons outlive them, with or without cgroups. A keeper is a small process, one for
// each worker, that starts and reaps the commands.
//
// A keeper is the worker's own program, run again as a hidden subcommand (Main), so both
// always speak the same protocol. Client is the worker's side: it starts the keeper, asks
// it to start commands, and replaces it if it dies.
//
// # What belongs to a command
//
// A keeper is a subreaper: a process below it that loses its parent becomes its child, an
// orphan, and cannot leave. The tree of a command consists of all descendants of its
// process, and of the orphans among those. The keeper finds the command of an orphan, in
// this order, by
//
//   - its process group, if that is the command's;
//   - the variable BELFRY_TREE in the environment with which it was started;
//   - its cgroup, or the descendants that the command had when it was asked to end;
//   - another orphan in the same session or group whose command is known.
//
// An orphan that left the group and cleared its environment, and whose parent is gone, is
// a stray. It may belong to any command that was running when it was born, and is killed
// once the last of them has ended.
//
// A daemon is a process that has left the keeper's session. If its command ends by itself and
// has Ending.KeepDaemons, the keeper releases it: it still reaps it, but never kills it.
//
// # The states of a command
//
//	starting   the keeper makes its process. The first answer holds the process
//	           number, or the error
//	running    until its process ends. Terminate asks the whole tree to end
//	           (Ending.StopSignal), Kill kills it
//	ending     its process has ended. The rest of its tree ends as its Ending says, or
//	           at Kill if the tree was asked to end
//	ended      nothing of its tree is left. This is the second and last answer
//
// The keeper stops a tree (SIGSTOP) from the top down before it kills it, so that no
// process can fork between being listed and being killed.
//
// # When a process dies
//
// If the worker dies, by whatever signal, its end of the socket closes. The keeper kills
// every process below it at once, except released daemons, and removes the worker's cgroups. When nothing is left,
// it delivers the worker's death message, if there is one, removes its temporary folders,
// and ends.
//
// If the keeper dies, the kernel kills the processes that it had started: they asked
// for that with PR_SET_PDEATHSIG, which a setuid program undoes. The Client kills the
// processes that it recognises by BELFRY_TREE or by their group. By then the commands
// have ended with ErrLost. A process that has left the group and cleared its
// environment survives.
//
// If both die at once, the kernel kills the commands' own processes. The next Client of
// the same name kills the processes that it recognises by BELFRY_TREE.
//
// # The protocol
//
// Worker and keeper share a stream socket, which the keeper inherits as descriptor 3. A
// frame consists of a length (4 bytes, little endian) and as many bytes: a kind and its
// fields. Descriptors travel with the first byte of their frame.
//
//	worker -> keeper   start      a number for the command, what to execute,
//	                              its three files and perhaps its cgroup
//	                   inherit    the worker's cgroups and temporary folders
//	                   on-death   the worker's death message
//	                   terminate  ask the tree of that number to end
//	                   kill       kill that tree
//	                   deadline   kill it after a time, unless another deadline follows
//	keeper -> worker   hello      the first frame: ready, or an error
//	                   started    process number and time, or an errno
//	                   ended      wait status, usage, which programs were killed,
//	                              and how many processes could not be
//	                   signalled  the keeper has got SIGTERM
//
// The worker makes the pipes and passes the command's ends on. So no output goes through
// the keeper. While starts wait for their turn, answers are held back for up to holdMost.
//
// # Programs on network shares
//
// A keeper and a worker only start programs on local disks themselves. A Launcher stands in for the others.
//
// # Bounds
//
// A frame holds at most maxFrame bytes; the kernel would not execute a longer command. A
// keeper runs at most maxCommands at a time and refuses more with EAGAIN. At most
// maxStarting are being started at once. A process that cannot be killed (it waits for a
// disk, or belongs to another user) is given up after killWithin and reported; the keeper
// still reaps it when it dies. A keeper that has died is replaced after a wait that
// doubles from firstWait to mostWait.
//
// A keeper needs Linux 5.4, for process descriptors, and a kernel with the lists of
// children in /proc (CONFIG_PROC_CHILDREN). Without them Start fails, and the worker
// starts commands itself.
//
// The package must never import anything of Belfry but metric.
package keeper
