// Package members is about schedulers and workers. It reads them from their heartbeats, says which workers can run a job,
// drains workers, and accepts the clocks of schedulers.
package members
