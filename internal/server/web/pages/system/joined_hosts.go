package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// joinFileLasts is how long a join file is valid unless the form says otherwise, as with "belfry host add".
const joinFileLasts = "365d"

// joinedBody lists the hosts that have joined, with the form for a new one.
type joinedBody struct {
	Rows []joinedRow
	// Adds says that "belfry up" listens for hosts. On a Kafka, a host needs a Kafka user and
	// connection settings, which only the command line has.
	Adds     bool
	Clusters []string
	Form     url.Values
	Problem  string
}

type joinedRow struct {
	Name, Cluster, By    string
	Mark                 view.Mark
	Added, Expires, Seen view.Moment
	Problem              string
	OfUp                 bool
}

// JoinedHosts lists the hosts that have a join file.
func (s Pages) JoinedHosts(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	form := r.URL.Query() // after "No" to a taken name, it has what the reader had entered
	form.Set("expires", cmp.Or(form.Get("expires"), joinFileLasts))
	return s.joinedPage(ctx, rd, form, "")
}

func (s Pages) joinedPage(ctx context.Context, rd site.Reader, form url.Values, problem string) (site.Frame, error) {
	b := joinedBody{Form: form, Problem: problem}
	page := site.Frame{Page: "hosts", Title: "Hosts", Nav: "/hosts", Live: "kind=audit&members=" + s.MembersDigest(ctx), Poll: 10, Body: &b}
	if err := rd.Who.MayAll(access.Admin); err != nil || s.Direct == nil {
		return page, err
	}
	registry, errHosts := hosts.Read(ctx, s.Direct.Topics)
	roster, errMembers := s.Reader.Members(ctx, members.Filter{All: true})
	clusters, errClusters := forms.ClustersInUse(ctx, s.Env, rd, nil)
	if err := errors.Join(errHosts, errMembers, errClusters); err != nil {
		return page, err
	}
	b.Adds, b.Clusters = registry.Listener != nil && s.Hosts != nil, clusters.Offered(rd)
	for _, h := range registry.Sorted() {
		row := joinedRowOf(&h, members.FindWorker(h.Name, roster.Members), rd.Clock)
		problem, _ := registry.Problem(&h, rd.Clock.Now)
		row.Problem = rd.Clock.Localise(problem)
		b.Rows = append(b.Rows, row)
	}
	return page, nil
}

func joinedRowOf(h *host.Host, worker *member.Listed, c view.Clock) joinedRow {
	row := joinedRow{
		Name: h.Name, Cluster: h.Cluster, By: h.MadeBy, Mark: view.Mark{Tone: view.Bad, Word: "down"},
		Added: c.Moment(h.MadeAt), Expires: c.Moment(h.EndsAt), OfUp: h.Certificate != "",
	}
	if worker != nil {
		row.Seen = c.Moment(worker.HeardAt())
	}
	if h.Expired(c.Now) {
		row.Mark = view.Mark{Tone: view.Bad, Word: "expired"}
	} else if worker != nil {
		row.Mark = view.WorkerMark(worker)
	}
	return row
}

// newHostOf reads the form for a new host.
func newHostOf(form url.Values, c view.Clock) (o hosts.NewHost, err error) {
	f := &o.File
	f.Name, f.Cluster = strings.TrimSpace(form.Get("host")), strings.TrimSpace(form.Get("cluster"))
	if f.Labels, err = site.ParseLabels(form.Get("labels")); err != nil {
		return o, site.BadField("labels", err.Error())
	}
	if len(f.Labels) > job.MaxWorkerLabels {
		return o, site.BadField("labels", fmt.Sprintf("A host can have at most %d labels.", job.MaxWorkerLabels))
	}
	for name, value := range f.Labels {
		if name == host.Label && value != f.Name {
			return o, site.BadField("labels", "The label host is the name of the host. Choose another label.")
		}
		if err := job.CheckWorkerLabel(name, value); err != nil {
			return o, site.BadField("labels", fmt.Sprintf("Label %.60q: %v.", name, err))
		}
	}
	o.EndsAt, err = expiryOf(form.Get("expires"), c.Now)
	return o, err
}

// replacementOf returns the host for "New join file…", which only replaces the credential. A file that has expired
// is followed by one that is valid for as long as it was.
func (s Pages) replacementOf(ctx context.Context, earlier *host.Host, now time.Time) hosts.NewHost {
	o := hosts.NewHost{File: host.File{Name: earlier.Name, Cluster: earlier.Cluster, Labels: s.labelsOf(ctx, earlier)}, EndsAt: earlier.EndsAt}
	if earlier.Expired(now) {
		o.EndsAt = now.Add(earlier.EndsAt.Sub(earlier.MadeAt)).UTC().Round(time.Second)
	}
	return o
}

// AddHost lets a host join "belfry up", and shows its join file. If the name is taken, it first
// asks whether to replace that host's file. A form with only a name asks for a new file.
func (s Pages) AddHost(w http.ResponseWriter, r *http.Request) {
	ctx, rd, form := r.Context(), s.ReaderOf(r), r.PostForm
	writer, err := hosts.NewWriter(ctx, s.Hosts.Author(rd.Author()))
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	o, err := newHostOf(form, rd.Clock)
	earlier, taken := writer.Registry.Hosts[o.File.Name]
	onlyNewFile := !form.Has("expires")
	meansEarlier := onlyNewFile || form.Has("confirm")
	switch {
	case writer.Registry.Listener == nil:
		err = site.BadRequest("Hosts can only be added here if belfry up was started with --hosts-listen.")
	case meansEarlier && !taken:
		forms.Finish(w, r, "/hosts", "", fmt.Errorf("host %.80s was removed, so it did not get a new join file", o.File.Name))
		return
	case onlyNewFile:
		o, err = s.replacementOf(ctx, &earlier, rd.Clock.Now), nil
	}
	if taken && err == nil {
		q := replaceQuestion(&o, &earlier, rd.Clock)
		if !onlyNewFile {
			q.Back = view.Address("/hosts", url.Values{"host": form["host"], "cluster": form["cluster"], "labels": form["labels"], "expires": form["expires"]})
		}
		if !q.Confirmed(r) {
			form.Set("seen", rd.Clock.Moment(rd.Clock.Now).ISO)
			s.askToRevoke(w, r, q, &writer.Registry, o.File.Name)
			return
		}
		o.Replace, o.Topics = true, earlier.Topics
	}
	var file host.File
	if err == nil {
		file, err = writer.Add(ctx, o)
	}
	var text []byte
	if err == nil {
		text, err = file.Encode()
	}
	if err != nil {
		page, errPage := s.joinedPage(ctx, rd, r.PostForm, forms.ProblemOf(err))
		forms.ShowAgain(s.Env, w, r, rd, cmp.Or(errPage, atHostField(err)), page, "host", "cluster", "labels", "expires")
		return
	}
	site.Changed(w)
	b := secretBody{Secret: string(text), File: file.Name + ".join", Back: "/hosts"}
	b.Command = "chmod 600 " + b.File + " && belfry worker --join " + b.File
	b.Notes = []string{fmt.Sprintf("%s can join cluster %s at %s. %s", file.Name, file.Cluster, strings.Join(file.Brokers, ", "), expiryText(o.EndsAt, rd.Clock))}
	if !slices.Contains(writer.Registry.Listener.Clusters, file.Cluster) {
		b.Notes = append(b.Notes, "Jobs of "+file.Cluster+" now run only on its hosts.")
	}
	roster, _ := s.Reader.Members(ctx, members.Filter{All: true}) // the file matters more than the note
	if member.FindDrain(roster.Drained, file.Name) != nil {
		b.Notes = append(b.Notes, file.Name+" is still drained, so it will not start runs. Undrain it on the page Workers.")
	}
	s.Show(w, r, rd, http.StatusOK, site.Frame{Page: "secret", Title: "Join file for " + file.Name, Nav: "/hosts", Body: b})
}

// atHostField assigns the refusal of a new host to the field that it names. The command has no fields, so the error has none.
func atHostField(err error) error {
	invalid, ok := errors.AsType[*change.InvalidError](err)
	switch {
	case !ok:
		return err
	case strings.Contains(invalid.Error(), "host name"):
		return site.BadField("host", invalid.Error())
	case strings.Contains(invalid.Error(), "cluster"):
		return site.BadField("cluster", invalid.Error())
	}
	return err
}

// labelsOf returns the labels of a host's join file. If its record has none, its worker may know them.
func (s Pages) labelsOf(ctx context.Context, h *host.Host) map[string]string {
	roster, _ := s.Reader.Members(ctx, members.Filter{All: true}) // the question shows which labels were found
	worker := members.FindWorker(h.Name, roster.Members)
	if len(h.Labels) > 0 || worker == nil {
		return h.Labels
	}
	labels := maps.Clone(worker.Labels)
	delete(labels, host.Label)
	return labels
}

// askToRevoke asks a question about the join file of a host, and names the runs that need that file.
func (s Pages) askToRevoke(w http.ResponseWriter, r *http.Request, q *forms.Question, registry *host.Registry, name string) {
	warning := ""
	if _, joined := registry.Hosts[name]; joined {
		warning = hosts.LostRunsWarning(r.Context(), s.History, name)
	}
	if warning != "" {
		q.Notes = append(q.Notes, warning+".")
	}
	forms.Ask(s.Env, w, r, q)
}

// replaceQuestion asks whether to replace a join file. Its answer only counts for the file that the host has now.
func replaceQuestion(o *hosts.NewHost, earlier *host.Host, c view.Clock) *forms.Question {
	f := &o.File
	labels := cmp.Or(phrase.Pairs(f.Labels), "none")
	return &forms.Question{
		Title: "Replace the join file of " + f.Name + "?", Verb: "Replace", Danger: true, Confirm: earlier.User, Back: "/hosts",
		Notes: []string{
			f.Name + " has already joined. Its current file stops working at once.",
			"The new file is for cluster " + f.Cluster + ". Labels in the new file: " + labels + ". " + expiryText(o.EndsAt, c),
			"To keep the current file working while you install the new one, run this instead: " + host.RotateCommand(f.Name, f.Cluster),
		},
	}
}

// ChangeHost renews or removes a host.
func (s Pages) ChangeHost(w http.ResponseWriter, r *http.Request) {
	ctx, rd, name := r.Context(), s.ReaderOf(r), r.PostFormValue("host")
	writer, err := hosts.NewWriter(ctx, s.Hosts.Author(rd.Author()))
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	switch r.PathValue("step") {
	case "renew":
		endsAt, _ := expiryOf(joinFileLasts, rd.Clock.Now) // the constant is valid
		if h, joined := writer.Registry.Hosts[name]; joined && !h.Expired(endsAt) {
			site.SetFlash(w, site.Flash{Tone: view.Neutral, Text: "The join file of " + name + " is valid for more than a year, and was not changed. " + expiryText(h.EndsAt, rd.Clock)})
			site.GoTo(w, r, "/hosts")
			return
		}
		err = writer.Renew(ctx, name, endsAt)
		forms.Finish(w, r, "/hosts", "Renewed the join file of "+name+". "+expiryText(endsAt, rd.Clock), err)
	case "remove":
		if q := removeQuestion(name, &writer.Registry); !q.Confirmed(r) {
			s.askToRevoke(w, r, q, &writer.Registry, name)
			return
		}
		done, err := s.removeHost(ctx, rd, writer, name)
		forms.Finish(w, r, "/hosts", done, err)
	default:
		s.Refuse(w, r, site.NotFound("There is no such page."))
	}
}

func removeQuestion(name string, r *host.Registry) *forms.Question {
	q := &forms.Question{Title: "Remove host " + name + "?", Verb: "Remove", Danger: true, Confirm: "1", Back: "/hosts"}
	h, joined := r.Hosts[name]
	if !joined {
		q.Notes = []string{"Jobs no longer expect " + name + ". If its worker connects again, they expect it again."}
		return q
	}
	q.Notes = []string{"The join file stops working at once. Runs that the host has started count as lost, so stop its worker first if you can."}
	last := !slices.ContainsFunc(r.Sorted(), func(other host.Host) bool { return other.Cluster == h.Cluster && other.Name != name })
	if last && r.Listener.UpChooses() && h.Certificate != "" {
		q.Notes = append(q.Notes, "This is the last host of "+h.Cluster+". From its next start, belfry up runs the jobs of that cluster on its own machine. To prevent that, add a host or pause the jobs.")
	}
	return q
}

// removeHost revokes the access of a host, if it has any, and tells the jobs not to expect it.
func (s Pages) removeHost(ctx context.Context, rd site.Reader, writer *hosts.Writer, name string) (done string, err error) {
	unlisted, err := writer.RevokeUnlisted(ctx, name)
	if err != nil {
		return "", err
	}
	_, errRemove := writer.Remove(ctx, name, false)
	if errRemove != nil && !errors.Is(errRemove, hosts.ErrNotFound) {
		return "", errRemove
	}
	jobs, err := hosts.RemoveFromJobs(ctx, s.Hosts.Author(rd.Author()), name)
	switch {
	case err != nil:
		return "", fmt.Errorf("jobs may still expect host %s: %w", name, err)
	case len(jobs) > 0:
		return "Removed host " + name + ". These jobs no longer run on it: " + run.JobList(jobs) + ".", nil
	case len(unlisted) > 0:
		errRemove = nil // it had access, although it had no record
	}
	return "Removed host " + name + ".", errRemove
}
