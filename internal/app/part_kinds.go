package app

// partKind has the words for an optional part. name is the label of belfry_part_down, title is the subject
// of "… is down", and effect says what does not work meanwhile.
type partKind struct{ name, title, effect string }

// The names of the optional parts. Those of executors are their kinds.
const (
	partLog         = "log"
	partDisk        = "disk_space"
	partMetrics     = "metrics"
	partProfiles    = "profiles"
	partJobFiles    = "job_files"
	partHosts       = "hosts"
	partWeb         = "web"
	partCertificate = "certificate"
	partLogin       = "login"
	partHistory     = "history"
	partNotices     = "notices"
	partHooks       = "hooks"
	partSecrets     = "secrets"
	partCallCA      = "call_ca"
	partContainer   = "container"
	partKubernetes  = "kubernetes"
	partMicroVM     = "microvm"
)

func partKinds() []partKind {
	return []partKind{
		{partLog, "the log", "Log lines are dropped once the queue is full"},
		{partDisk, "the storage of output", "The output of jobs is lost, and within hours no job can start"},
		{partMetrics, "the metrics address", "/metrics and the health checks do not answer there"},
		{partProfiles, "the address for profiles", "Profiles are not served"},
		{partJobFiles, "a path of --jobs", "The stored jobs run, but changes to job files are not applied"},
		{partHosts, "the address for hosts", "Hosts cannot connect, so their runs wait"},
		{partWeb, "the web address", "The web interface, the API and webhooks do not answer"},
		{partCertificate, "the TLS certificate", "The previous certificate stays in use. If none has been read since the start, HTTPS connections fail"},
		{partLogin, "single sign-on", "New logins through the provider fail. Tokens and open sessions still work"},
		{partHistory, "the history", "The web interface and the API are unavailable or out of date"},
		{partNotices, "the file of notice targets", "Notices wait for their targets"},
		{partHooks, "the file of webhooks", "Webhooks that have not been read since the start get 503"},
		{partSecrets, "the source of secrets", "Runs that need its secrets wait for up to ten minutes"},
		{partCallCA, "the file of --call-ca", "The previous certificates stay in use. If none have been read since the start, HTTP calls wait"},
		{partContainer, "the container engine", "Runs in containers wait or go to other workers"},
		{partKubernetes, "Kubernetes", "Kubernetes Jobs wait or go to other workers"},
		{partMicroVM, "the executor of virtual machines", "Runs in virtual machines wait or go to other workers"},
	}
}

// kindOf returns the words for a part. An executor that another program adds has only its name.
func kindOf(name string) partKind {
	for _, k := range partKinds() {
		if k.name == name {
			return k
		}
	}
	return partKind{name, "the executor " + name, "Its runs wait or go to other workers"}
}
