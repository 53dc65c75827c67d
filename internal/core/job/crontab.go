package job

import (
	"path"
	"strings"
)

// IsCrontab reports whether a name is that of a job file in the format of crontab(5).
func IsCrontab(name string) bool {
	ending := path.Ext(name)
	return strings.EqualFold(ending, ".cron") || strings.EqualFold(ending, ".crontab")
}

// RunsAsUnderCron reports whether j comes from a crontab, so that its commands are treated as with
// `linger: true` and `on_worker_exit: keep`. A crontab cannot say these, and the stored job does not have
// them, because they would change its version and its signature.
//
// An edited job keeps its Source. It is exempt once it has a field that rules those two out.
func (j *Job) RunsAsUnderCron() bool {
	return IsCrontab(j.Source) && j.Kind() == KindExec && j.Lock == "" && !j.NoLinger && j.Resources == Resources{}
}
