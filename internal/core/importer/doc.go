// Package importer converts the files of other schedulers into a job file with
// the same due times. It reads cron tables, the scripts in cron.daily and
// similar folders, anacron's table, systemd timers, and Kubernetes CronJobs.
//
// Nothing is lost silently. If Belfry cannot do something, a comment next to
// the job says so; a line that cannot become a job becomes a comment. Every job
// is validated before it is written.
//
// crontab.go, parts.go, anacron.go and manifest.go each read one format.
// host.go finds a host's files, and merge.go joins the tables of several hosts.
// timer.go and service.go convert the units that unit.go loads. expression.go,
// oncalendar.go and events.go translate schedules, and write.go writes the job file.
//
// The package is pure: it turns bytes, or the Tree that it is given, into a table.
// It must never import a clock, a context, the network, a lock, a random source or any package of
// Belfry other than job, schedule, textfile, tzdata and yamlfile.
package importer
