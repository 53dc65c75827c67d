package host

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	// MaxOnUp limits the hosts of a `belfry up`.
	MaxOnUp = 64
	// Max limits the hosts of a Kafka.
	Max = 1000
	// MaxAddresses limits the addresses in a join file.
	MaxAddresses = 32
	// MaxTopics limits the topics to which a host may send messages.
	MaxTopics = 100
	// WarnBefore is how long before its end a host's access is reported.
	WarnBefore = 30 * 24 * time.Hour

	// KeyPrefix and the name are the key of a Host in the access topic. IDs of tokens never begin with a tilde.
	KeyPrefix = "~host/"
	// ListenerKey is the key of the Listener.
	ListenerKey = "~hosts-listener"
	// ReservedKey is the key of Reserved. It has the prefix of hosts, so that earlier releases do not take it for a token.
	ReservedKey = KeyPrefix + "~reserved"
	// UserPrefix begins the names of the Kafka users that Belfry makes for hosts.
	UserPrefix = "belfry-host."
	// Label is the label of a joined worker that has the name of its host.
	Label = "host"
)

// Host is the record of a host that has joined. It contains no secret.
type Host struct {
	V       int    `json:"v"`
	Name    string `json:"name" bound:"id"`
	Cluster string `json:"cluster" bound:"plainName"`
	// User is its Kafka user. Each join file gets a new one, because Kafka would give the rights of a
	// name that is used again to the open connections of the earlier file.
	User string `json:"user" bound:"maxWho"`
	// Mechanism is the kind of SCRAM. External says that somebody else has made the user.
	Mechanism string `json:"mechanism" bound:"id"`
	External  bool   `json:"external,omitzero"`
	// Addresses are those in its join file.
	Addresses []string `json:"addresses" bound:"host.MaxAddresses,plainName"`
	// Topics are the patterns of the topics to which its jobs may send messages.
	Topics []string `json:"topics,omitempty" bound:"host.MaxTopics,maxWho"`
	// Labels are those in its join file, for the next one. Records of 0.11 and earlier lack them.
	Labels map[string]string `json:"labels,omitempty" bound:"workerLabels"`
	// Certificate and Trusts are the fingerprints of its certificate and the listener's. Only hosts
	// of `belfry up` have them.
	Certificate string `json:"certificate,omitempty" bound:"key"`
	Trusts      string `json:"trusts,omitempty" bound:"key"`

	MadeAt time.Time `json:"made_at"`
	MadeBy string    `json:"made_by" bound:"maxWho"`
	// EndsAt is when `belfry up` stops accepting it, or when a CA certificate in its file expires. Zero means never.
	EndsAt time.Time `json:"ends_at,omitzero"`
	// OldFiles are the records of the files that were replaced with a grace period, which ends at their EndsAt.
	OldFiles []Host `json:"old_files,omitempty" bound:"host.MaxOldFiles"`

	Unknown map[string]any `json:",embed"`
}

// Expired reports whether the host's access has ended.
func (h *Host) Expired(now time.Time) bool { return !h.EndsAt.IsZero() && !now.Before(h.EndsAt) }

// ReplaceCommand returns the command that gives a host a new join file.
func ReplaceCommand(name, cluster string) string {
	return fmt.Sprintf("belfry host add %[1]s --cluster %[2]s --replace > %[1]s.join", name, cluster)
}

// Listener is the record that `belfry up` keeps while it has --hosts-listen.
type Listener struct {
	V         int      `json:"v"`
	Addresses []string `json:"addresses"`
	// Certificate is in PEM.
	Certificate string `json:"certificate"`
	// Clusters are those that up's own workers serve in spite of hosts.
	Clusters []string `json:"clusters,omitempty"`
	// NoWorkers says that up has no workers of its own.
	NoWorkers bool `json:"no_workers,omitzero"`
}

// UpName is the name of the scheduler in `belfry up`. Its workers add a hyphen and their cluster.
const UpName = "up"

// UpChooses reports whether the flags of up leave it to up which clusters it serves. l may be nil.
func (l *Listener) UpChooses() bool { return l == nil || len(l.Clusters) == 0 && !l.NoWorkers }

// Reserved is the record of the clusters that `belfry up` leaves to hosts. It outlasts their last host.
type Reserved struct {
	V        int      `json:"v"`
	Clusters []string `json:"clusters"`
	// Unnamed says that up also leaves alone every cluster that its flags do not name. Unlike the
	// Listener, this is recorded without --hosts-listen too.
	Unnamed bool `json:"unnamed,omitzero"`
}

// Registry is what the access topic says about hosts.
type Registry struct {
	Hosts    map[string]Host // by name
	Listener *Listener       // nil if there is none
	Reserved Reserved
}

// IsKey reports whether a record of the access topic belongs to the Registry.
func IsKey(key string) bool { return key == ListenerKey || strings.HasPrefix(key, KeyPrefix) }

// Sorted returns the hosts by name.
func (r *Registry) Sorted() []Host {
	return slices.SortedFunc(maps.Values(r.Hosts), func(a, b Host) int { return cmp.Compare(a.Name, b.Name) })
}

// Clusters returns the clusters that have hosts, sorted.
func (r *Registry) Clusters() (all []string) {
	for _, h := range r.Hosts {
		all = append(all, h.Cluster)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// UpAdopts reports whether up, if there is one, would run the jobs of a cluster without being told to.
func (r *Registry) UpAdopts(cluster string) bool {
	ofHosts := slices.Contains(r.Clusters(), cluster) || slices.Contains(r.Reserved.Clusters, cluster)
	return r.Listener.UpChooses() && !r.Reserved.Unnamed && !ofHosts
}

// CheckRoom returns an error if no further host may join.
func (r *Registry) CheckRoom() error {
	switch {
	case r.Listener != nil && len(r.Hosts) >= MaxOnUp:
		return fmt.Errorf(`"belfry up" supports at most %d hosts; remove one, or move to Kafka with "belfry move" (docs/operating/hosts.md)`, MaxOnUp)
	case len(r.Hosts) >= Max:
		return fmt.Errorf("at most %d hosts can join; remove one", Max)
	}
	return nil
}

// Problem says why a host cannot connect, soon cannot, or still can with an old file, and what to do. Both are empty if all is well.
func (r *Registry) Problem(h *Host, now time.Time) (what, remedy string) {
	onUp, replace := h.Certificate != "", ReplaceCommand(h.Name, h.Cluster)
	overdue := h.overdueFile(now)
	switch {
	case overdue != nil:
		return "the old join file of host " + h.Name + " still works, although its grace period ended at " + overdue.EndsAt.UTC().Format(time.RFC3339), RevokeOldCommand(h.Name)
	case onUp && r.Listener == nil:
		return "host " + h.Name + " cannot connect, because nothing listens for hosts", `start "belfry up" with --hosts-listen, or: belfry host remove ` + h.Name
	case onUp && h.Trusts != Fingerprint(r.Listener.Certificate):
		return "host " + h.Name + ` cannot connect with its old join file, because the secret in the data folder of "belfry up" has changed`, replace
	case !h.NearExpiry(now):
		return "", ""
	}
	ends := " expires at "
	if h.Expired(now) {
		ends = " expired at "
	}
	if ends += h.EndsAt.UTC().Format(time.RFC3339); onUp {
		return "the join file of host " + h.Name + ends, h.RenewAdvice()
	}
	return "a CA certificate in the join file of host " + h.Name + ends, h.RenewAdvice()
}

// NearExpiry reports whether the host's access ends within WarnBefore, or has ended.
func (h *Host) NearExpiry(now time.Time) bool { return h.Expired(now.Add(WarnBefore)) }

// RenewAdvice says how to extend the host's access.
func (h *Host) RenewAdvice() string {
	if onUp := h.Certificate != ""; onUp {
		return "belfry host renew " + h.Name
	}
	return "with the new --tls-ca: " + RotateCommand(h.Name, h.Cluster)
}

// CheckName returns an error unless a host may have the name. It becomes that of a worker, and a label's value.
func CheckName(name string) error {
	if !regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$`).MatchString(name) {
		return fmt.Errorf("%.80q is not a valid host name: use up to 63 letters and digits, with . _ - between them", name)
	}
	if name == "up" || strings.HasPrefix(name, "up-") {
		return fmt.Errorf(`%q is not a valid host name: up and up-… are reserved for "belfry up"`, name)
	}
	return nil
}
