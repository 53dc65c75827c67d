package lifecycle

// partKind has the words in which belfry status reports an optional part. name is the label of belfry_part_down, title
// is the subject of "… is down", and effect says what does not work meanwhile.
type partKind struct{ name, title, effect string }

// The names of the optional parts. Those of executors are their kinds.
const (
	PartLog         = "log"
	PartDisk        = "disk_space"
	PartMetrics     = "metrics"
	PartProfiles    = "profiles"
	PartJobFiles    = "job_files"
	PartHosts       = "hosts"
	PartWeb         = "web"
	PartCertificate = "certificate"
	PartLogin       = "login"
	PartHistory     = "history"
	PartNotices     = "notices"
	PartHooks       = "hooks"
	PartSecrets     = "secrets"
	PartCallCA      = "call_ca"
	partContainer   = "container"
	partKubernetes  = "kubernetes"
	partMicroVM     = "microvm"
)

// knownKinds returns the words for each optional part that Belfry itself has. A new part needs a row here.
func knownKinds() []partKind {
	return []partKind{
		{PartLog, "the log", "Log lines are dropped once the queue is full"},
		{PartDisk, "the storage of output", "The output of jobs is lost, and within hours no job can start"},
		{PartMetrics, "the metrics address", "/metrics and the health checks do not answer there"},
		{PartProfiles, "the address for profiles", "Profiles are not served"},
		{PartJobFiles, "a path of --jobs", "The stored jobs run, but changes to job files are not applied"},
		{PartHosts, "the address for hosts", "Hosts cannot connect, so their runs wait"},
		{PartWeb, "the web address", "The web interface, the API and webhooks do not answer"},
		{PartCertificate, "the TLS certificate", "The previous certificate stays in use. If none has been read since the start, HTTPS connections fail"},
		{PartLogin, "single sign-on", "New logins through the provider fail. Tokens and open sessions still work"},
		{PartHistory, "the history", "The web interface and the API are unavailable or out of date"},
		{PartNotices, "the file of notice targets", "Notices wait for their targets"},
		{PartHooks, "the file of webhooks", "Webhooks that have not been read since the start get 503"},
		{PartSecrets, "the source of secrets", "Runs that need its secrets wait for up to ten minutes"},
		{PartCallCA, "the file of --call-ca", "The previous certificates stay in use. If none have been read since the start, HTTP calls wait"},
		{partContainer, "the container engine", "Runs in containers wait or go to other workers"},
		{partKubernetes, "Kubernetes", "Kubernetes Jobs wait or go to other workers"},
		{partMicroVM, "the executor of virtual machines", "Runs in virtual machines wait or go to other workers"},
	}
}

// kindOf returns the words in which status reports the named part. An unknown name is taken for an executor that an
// embedding program has added.
func kindOf(name string) partKind {
	for _, k := range knownKinds() {
		if k.name == name {
			return k
		}
	}
	return partKind{name, "the executor " + name, "Its runs wait or go to other workers"}
}

// PartKinds returns how many kinds of optional parts there are, which bounds the label of belfry_part_down.
func PartKinds() int { return len(knownKinds()) }
