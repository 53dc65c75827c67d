package expiry

import (
	"fmt"
	"strings"
	"time"
)

// Warning says what ends, when, what stops then, and what to do.
type Warning struct {
	Kind    Kind      `json:"kind"`
	What    string    `json:"what"`
	At      time.Time `json:"at"`
	Expired bool      `json:"expired"`
	Effect  string    `json:"effect" doc:"What stops working."`
	Remedy  string    `json:"do"`

	Jobs     []string `json:"jobs,omitempty" doc:"The first 5 jobs that it affects, if it is about particular jobs."`
	JobCount int      `json:"job_count,omitzero" required:"false"`
}

// Text returns the warning without its remedy. when formats a time.
func (w *Warning) Text(when func(time.Time) string) string {
	verb, since := "expires", "After that"
	if w.Expired {
		verb, since = "expired", "Since then"
	}
	if w.Kind == Token {
		verb = "is in use and " + verb
	}
	text := fmt.Sprintf("The %s %s at %s. %s, %s.", w.What, verb, when(w.At), since, w.Effect)
	switch more := w.JobCount - len(w.Jobs); {
	case more > 0:
		return fmt.Sprintf("%s This affects %s and %d more.", text, strings.Join(w.Jobs, ", "), more)
	case len(w.Jobs) > 0:
		return fmt.Sprintf("%s This affects %s.", text, strings.Join(w.Jobs, ", "))
	}
	return text
}

// CalendarRemedy is the advice for a calendar that ends.
const CalendarRemedy = `Add days to the calendar, and apply its jobs. If a job is no longer needed, delete it or set "paused: true".`

// describe words the end of a job, or of a setting of p.
func describe(e End, p Process) Warning {
	const (
		renew   = "Renew the certificate in that file. No restart is needed."
		orFinal = ` If the calendar is meant to end, add the entry "final: true" to it.`
		renewCA = "Add the new CA certificate to that file. No restart is needed."
	)
	process := p.Role + " " + p.Name
	warning := func(what, effect, remedy string) Warning {
		return Warning{Kind: e.Kind, What: what, At: e.At, Effect: effect, Remedy: remedy}
	}
	switch e.Kind {
	case Calendar:
		return warning(fmt.Sprintf("calendar %q", e.Name), "its jobs never run again", CalendarRemedy+orFinal)
	case ExcludedDays:
		return warning(fmt.Sprintf("calendar %q in except_on", e.Name), "its jobs run on days that you may want to exclude",
			"Add days to the calendar, and apply its jobs."+orFinal)
	case Signature:
		return warning("earliest signature of a job", "workers with --trusted-keys refuse the job's runs", "Apply the jobs again with --sign.")
	case TrustedKey:
		return warning("trust of "+process+" in a signing key", "the worker refuses the jobs that are signed with that key",
			"Sign the jobs with a newer key, or change the date in --trusted-keys and restart the worker.")
	case HTTPSCertificate:
		return warning("certificate in --http-cert of "+process, "browsers, webhooks and API clients cannot connect, and so cannot start jobs", renew)
	case KafkaCertificate:
		return warning("certificate in --tls-cert of "+process, p.withoutKafka(), renew)
	case KafkaCA:
		return warning("CA certificate in "+e.Name+" of "+process, p.withoutKafka(), renewCA)
	case CallCertificate:
		return warning(fmt.Sprintf("certificate in the secret %q of %s", e.Name, process), "services refuse the HTTP jobs that have it as their client_cert",
			"Renew the certificate in that secret.")
	case CallCA:
		return warning("CA certificate in --call-ca of "+process, "the HTTP jobs of cluster "+p.Cluster+" cannot call services with that CA", renewCA)
	case NoticeCA:
		return warning(fmt.Sprintf("CA certificate in the ca_file of target %q on %s", e.Name, process), "that target does not get the notices of any job", renewCA)
	case Token, JoinFile: // see List.Add
	}
	return warning(string(e.Kind)+" of "+process, "that process may stop working", "Upgrade this program to see the details.")
}

func (p Process) withoutKafka() string {
	if p.Cluster != "" {
		return "the worker cannot connect to Kafka, or run the jobs of cluster " + p.Cluster
	}
	return "the " + p.Role + " cannot connect to Kafka, which concerns all jobs"
}
