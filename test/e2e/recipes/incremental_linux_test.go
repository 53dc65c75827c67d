package recipes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/topic"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// The source has ten rows for each second of the test. A trigger notes each row that is loaded, because the
// recipe would hide a repetition.
const warehouse = `
CREATE TABLE source AS SELECT at, 1 AS amount FROM generate_series(now() - interval '1 min', now() + interval '30 min', '100 ms') AS at;
CREATE TABLE sales (LIKE source);
CREATE TABLE loaded (at timestamptz);
CREATE TABLE totals (since timestamptz, until timestamptz, total bigint);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO loaded VALUES (NEW.at); RETURN NEW; END';
CREATE TRIGGER note AFTER INSERT ON sales FOR EACH ROW EXECUTE FUNCTION note();`

// pipeline is the incremental load, with an hour of two seconds and a day of ten.
type pipeline struct {
	*machine
	jobs string
	// began is the first due time of report for which load has existed all day.
	began string
}

func TestIncrementalLoadInUp(t *testing.T) {
	m := newFolder(t, "psql")
	brokers := site.FreeAddress(t)
	m.site.Env = append(m.site.Env, "BELFRY_BROKERS="+brokers)
	m.startUp(brokers)
	runPipeline(m, func() { m.startUp(brokers) })
}

func TestIncrementalLoadOnKafka(t *testing.T) {
	m := newFolder(t, "psql")
	cluster := kafkatest.Run(t, kafkatest.Options{Version: kafkatest.Latest, Brokers: 1, Dir: m.srv + "/kafka"})
	m.site.Env = append(m.site.Env, "BELFRY_BROKERS="+strings.Join(cluster.Brokers(), ","))
	m.belfry("topics", "create", "--clusters", topic.DefaultCluster)
	_, err := m.site.Start("worker", "worker", "--cluster", topic.DefaultCluster, "--allow-root")
	require.NoError(t, err)
	startScheduler := func() {
		m.up, err = m.site.Start("scheduler", "scheduler")
		require.NoError(t, err)
	}
	startScheduler()
	runPipeline(m, startScheduler)
}

// runPipeline takes the recipe through the incidents of its table, and compares the rows after each. restart starts
// the scheduler again.
func runPipeline(m *machine, restart func()) {
	t := m.t
	m.startPostgres()
	p := &pipeline{machine: m}
	p.sql(warehouse)
	recipe := repo.CodeBlock(t, "docs/jobs/recipes.md", "INSERT INTO sales")
	m.write("jobs.yaml", recipe)
	require.NotContains(t, m.belfry("validate", m.srv+"/jobs.yaml"), " BF0")
	p.jobs = strings.NewReplacer(
		`"0 * * * *"`, "\"*/2 * * * * *\"\n    seconds: true", `"0 0 * * *"`, "\"*/10 * * * * *\"\n    seconds: true",
	).Replace(recipe)
	p.applyJobs()
	p.awaitTrue("the first report", "SELECT count(*) > 0 FROM totals")
	p.began = p.sql("SELECT to_json(min(until)) #>> '{}' FROM totals")
	p.compare("a quiet day")

	p.sql("ALTER TABLE source RENAME TO gone")
	site.Await(t, patience, "a blocked report", func() bool {
		return strings.Contains(m.belfry("explain", "report"), `relation "source" does not exist`)
	})
	p.sql("ALTER TABLE gone RENAME TO source")
	p.awaitTrue("a good load", fmt.Sprintf("SELECT max(at) > '%s' FROM sales", now()))
	m.belfry("repair", "load")
	p.compare("a failed source")

	require.NoError(t, m.up.Leave(patience))
	p.awaitTrue("the end of the outage", fmt.Sprintf("SELECT now() > timestamptz '%s' + interval '20 s'", now()))
	restart()
	site.Await(t, patience, "Belfry's return", func() bool { _, err := m.site.Run(t.Context(), "jobs"); return err == nil })
	p.compare("an outage")

	p.jobs = strings.Replace(p.jobs, "*/2 * * * * *", "*/5 * * * * *", 1)
	p.applyJobs()
	m.belfry("backfill", "load", "--from", p.began, "--to", "now", "--only-missed", "--downstream")
	p.compare("a new schedule")
	p.requireLoadedOnce()

	// Until here, it is enough that the rows end up right. A recomputation must have corrected them when it ends.
	p.sql("UPDATE source SET amount = 3")
	corrected := now()
	p.awaitTrue("a good load", fmt.Sprintf("SELECT max(at) > '%s' FROM sales", corrected))
	m.belfry("backfill", "load", "--from", p.began, "--to", "now", "--downstream", "--parallel", "1", "--follow")
	require.Equal(t, "0", p.sql(p.wrongTotals()))
	p.compare("a recomputation")

	p.sql("TRUNCATE loaded")
	p.compare("another quiet day")
	today := p.sql("SELECT to_json(max(until)) #>> '{}' FROM totals")
	m.belfry("delete", "report")
	m.belfry("delete", "load")
	p.awaitTrue("a gap", fmt.Sprintf("SELECT now() > timestamptz '%s' + interval '12 s'", now()))
	p.applyJobs()
	p.awaitTrue("a good load", fmt.Sprintf("SELECT max(at) > '%s' FROM sales", now()))
	m.belfry("backfill", "load", "--from", p.began, "--to", "now", "--only-missed", "--follow")
	p.requireLoadedOnce()
	m.belfry("backfill", "load", "--from", today, "--to", "now", "--downstream", "--follow")
	p.compare("a deletion")
}

func now() string { return time.Now().UTC().Format(time.RFC3339Nano) }

// applyJobs is like machine.apply without the lints, which warn of such short hours.
func (p *pipeline) applyJobs() {
	p.t.Helper()
	p.write("jobs.yaml", p.jobs)
	p.belfry("apply", "-f", p.srv+"/jobs.yaml")
}

func (p *pipeline) sql(query string) string {
	p.t.Helper()
	p.write("query.sql", query)
	return p.sh(withPostgres + "psql -qAt -v ON_ERROR_STOP=1 -f query.sql shop")
}

func (p *pipeline) awaitTrue(what, query string) {
	p.t.Helper()
	site.Await(p.t, patience, what, func() bool { return p.sql(query) == "t" })
}

// wrongTotals returns the query for the number of reports that disagree with the source.
func (p *pipeline) wrongTotals() string {
	return fmt.Sprintf(`SELECT count(*) FROM totals WHERE since >= '%s'
		AND total IS DISTINCT FROM (SELECT sum(amount) FROM source WHERE at > since AND at <= until)`, p.began)
}

// compare waits until the reports cover all time up to now. They and the loaded rows must then agree with the source.
func (p *pipeline) compare(after string) {
	p.t.Helper()
	until := now()
	p.awaitTrue("the reports after "+after, fmt.Sprintf(
		"SELECT max(until) > '%s' AND sum(until - since) = max(until) - '%s' FROM totals WHERE since >= '%[2]s'", until, p.began))
	require.Equal(p.t, "0", p.sql(p.wrongTotals()), "wrong reports after %s", after)
	rows := fmt.Sprintf("SELECT count(*), sum(amount), count(DISTINCT at) FROM %%s WHERE at > '%s' AND at <= '%s'", p.began, until)
	require.Equal(p.t, p.sql(fmt.Sprintf(rows, "source")), p.sql(fmt.Sprintf(rows, "sales")), "the rows after %s", after)
}

func (p *pipeline) requireLoadedOnce() {
	p.t.Helper()
	require.Equal(p.t, "0", p.sql("SELECT count(*) - count(DISTINCT at) FROM loaded"), "rows that were loaded again")
}
