// Package app assembles the roles of a Belfry process: scheduler, worker, server, and all of them together in belfry up.
// Each has one file. To see what a role consists of, read its function from top to bottom. It stops in the reverse order.
//
// Other programs can embed the package, because it does not read flags or the environment, handle signals or exit.
// Only this package and those below it know both schedulers and workers, which must never import them.
//
// The packages below it form layers. Each imports only from later layers:
//
//	hosts       belfry up's side of hosts: their listener, and their users in the broker
//
//	serving     assembles a server
//	workers     assembles workers and their executors
//	embedded    fits the embedded broker to Belfry's topics
//	join        a host's side: checks its join file
//
//	process     what every role needs: Kafka, the topics, the metrics address, reports
//
//	httpserver  listens on HTTP addresses
//
//	jobsource   reads job files and folders, and keeps their jobs applied
//	reload      reads certificates and secrets again when their files change
//
//	lifecycle   the order of starts and stops, the optional parts, readiness
//	exporter    defines and serves the metrics of a process and of the jobs
//	resources   fits the heap and the number of open files to the machine
//
// A role's options never change. What a process learns while it runs is kept by the package that it concerns.
package app
