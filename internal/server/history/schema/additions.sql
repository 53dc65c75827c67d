-- These tables were added after migration 3, and are created at each start if they are missing. A release
-- that does not know them ignores them. A higher user_version would make it rebuild the file after a rollback.

-- Parts of the states of jobs, for the jobs that have them. Bodies are JSON.
CREATE TABLE IF NOT EXISTS blocked (name TEXT PRIMARY KEY, body TEXT NOT NULL) WITHOUT ROWID; -- jobstate.Blocked
CREATE TABLE IF NOT EXISTS holds (name TEXT PRIMARY KEY, body BLOB NOT NULL) WITHOUT ROWID;   -- jobstate.Holds
CREATE TABLE IF NOT EXISTS held (name TEXT PRIMARY KEY, body TEXT NOT NULL) WITHOUT ROWID;    -- []jobstate.NamedHold
CREATE TABLE IF NOT EXISTS earlier_schedules (name TEXT PRIMARY KEY, body TEXT NOT NULL) WITHOUT ROWID;  -- []past.Period
CREATE TABLE IF NOT EXISTS pauses (name TEXT PRIMARY KEY, body TEXT NOT NULL) WITHOUT ROWID;  -- jobstate.Pause
CREATE TABLE IF NOT EXISTS rosters (name TEXT PRIMARY KEY, body TEXT NOT NULL) WITHOUT ROWID; -- model.Roster
CREATE TABLE IF NOT EXISTS verdicts (name TEXT PRIMARY KEY, since INTEGER, body TEXT NOT NULL) WITHOUT ROWID; -- model.Verdict
CREATE TABLE IF NOT EXISTS timers (job TEXT PRIMARY KEY, pending INTEGER NOT NULL, next INTEGER) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS timer_backlogs (job TEXT PRIMARY KEY, unstarted INTEGER NOT NULL, waits TEXT NOT NULL) WITHOUT ROWID;

-- The jobs for which health.Overdue holds. The states in the file of an earlier release are not read
-- again, so its notices fill the table.
CREATE TABLE IF NOT EXISTS not_in_time AS SELECT job AS name FROM entries
  WHERE kind = 'notice' AND instr(body, '"type":"notice"') GROUP BY job
  HAVING max(iif(instr(body, '"when":"no_success"') OR instr(body, '"when":"not_done"'), at, 0)) > max(iif(instr(body, '"when":"recovered"'), at, 0));
CREATE UNIQUE INDEX IF NOT EXISTS not_in_time_name ON not_in_time (name);

-- The queue of each lock, as JSON.
CREATE TABLE IF NOT EXISTS locks (name TEXT PRIMARY KEY, body TEXT NOT NULL) WITHOUT ROWID;

-- The runs whose output is deleted.
CREATE TABLE IF NOT EXISTS deletions (run TEXT PRIMARY KEY, by TEXT NOT NULL, at INTEGER NOT NULL, parent INTEGER NOT NULL) WITHOUT ROWID;

-- The runs that did not succeed within ten minutes of their due time.
CREATE INDEX IF NOT EXISTS runs_late ON runs (due, job, state, ended) WHERE (state <> 5 OR ended > due + 600000000);

-- The latest due time and event of the runs that were pruned, for each job and for all (0).
-- Earlier releases did not note them, so the oldest run of a full job stands in.
CREATE TABLE IF NOT EXISTS pruned (job INTEGER PRIMARY KEY, due INTEGER NOT NULL, updated INTEGER NOT NULL);
INSERT OR IGNORE INTO pruned SELECT job, oldest, oldest
  FROM (SELECT job, (SELECT min(due) FROM runs WHERE job = s.job AND ended IS NOT NULL AND count IS NULL) AS oldest FROM stands s WHERE ended >= 10000);
REPLACE INTO pruned SELECT 0, max(due), max(updated) FROM pruned HAVING count(*) > 0;

-- The totals of each day in UTC, counted from 1970. They name jobs, because an earlier release may
-- prune a job and use its ID again.
CREATE TABLE IF NOT EXISTS totals (
  day INTEGER NOT NULL, job TEXT NOT NULL, cluster TEXT NOT NULL, body BLOB NOT NULL,
  PRIMARY KEY (day, job, cluster)
) WITHOUT ROWID;

-- The deadlines of done_by and expect_success_within that were missed. Only the first kind has a due time.
CREATE TABLE IF NOT EXISTS deadlines (
  job TEXT NOT NULL, due INTEGER NOT NULL, until INTEGER NOT NULL, cluster TEXT NOT NULL,
  PRIMARY KEY (job, due, until)
) WITHOUT ROWID;

-- The time ranges for which counts may be too low, of a job or of all ('').
CREATE TABLE IF NOT EXISTS gaps (
  job TEXT NOT NULL, first INTEGER NOT NULL, last INTEGER NOT NULL, reason TEXT NOT NULL,
  PRIMARY KEY (job, first, last, reason)
) WITHOUT ROWID;

-- What queries select current definitions by (fold/traits.go). digest is that of the definition, by which a start
-- finds the rows that an earlier release has not updated. Jobs with equal demand ask the same of workers and
-- notice targets. It is NULL if they ask for nothing special.
CREATE TABLE IF NOT EXISTS traits (
  name TEXT PRIMARY KEY, digest TEXT NOT NULL, has_needs INTEGER NOT NULL, has_each INTEGER NOT NULL, demand INTEGER
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS traits_needs ON traits (name) WHERE has_needs;
CREATE INDEX IF NOT EXISTS traits_demand ON traits (demand) WHERE demand IS NOT NULL;

-- The results of expiry.OfJob, which are written together with the traits.
CREATE TABLE IF NOT EXISTS ends (
  job TEXT NOT NULL, kind TEXT NOT NULL, name TEXT NOT NULL, at INTEGER NOT NULL,
  PRIMARY KEY (job, kind)
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS ends_at ON ends (at);

-- The run.Creation of each job, by which the runs of deleted jobs of the same name are marked.
CREATE TABLE IF NOT EXISTS creations (name TEXT PRIMARY KEY, fence INTEGER NOT NULL, at INTEGER NOT NULL) WITHOUT ROWID;
