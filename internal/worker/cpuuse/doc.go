// Package cpuuse measures what a worker's own commands ask of the CPUs, so that the worker can tell commands that
// hang from commands that compute. It never looks at the machine's load, because in a container that is the load
// of the neighbours. It also measures whether the memory would hold further commands,
// and which commands only wait for other runs.
//
// The commands are all processes below this one, those below the shims of an earlier process, and the containers
// that executors report. Several workers in one process count each other's commands, because they share its CPUs.
//
// A process that cannot be read counts as idle. The worker then starts a limited number of further commands,
// whereas the opposite guess would let jobs that hang stop all others.
package cpuuse
