package topic

import (
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// These are the bounds that take more than a limit. A tag names them, as in bound:"params".

// ownEnv checks the variables that a request sets for one run.
func (b *bounds) ownEnv(field string, values map[string]string) {
	b.pairs(field, values, run.MaxOwnEnvNames, run.MaxOwnEnv)
}

// params checks the values of a run's parameters.
func (b *bounds) params(field string, values map[string]string) {
	b.pairs(field, values, job.MaxParams, job.MaxParamBytes)
}

// pairs checks the number of entries in a map, and the bytes of its keys and values.
func (b *bounds) pairs(field string, values map[string]string, entries, bytes int) {
	b.length(field, len(values), entries)
	n := 0
	for name, value := range values {
		n += len(name) + len(value)
	}
	if n > bytes {
		b.fail("%s takes %d bytes; the limit is %d", field, n, bytes)
	}
}

// rows checks that the rows are in order, because they are searched without
// sorting.
func (b *bounds) rows(field string, rows []run.Row) {
	b.length(field, len(rows), maxHeld)
	before := int64(0)
	for _, r := range rows {
		if r[0] <= before || r[1] < r[0] {
			b.fail("%s has the range %v after %d; ranges must ascend, and each needs a first and a last number", field, r, before)
			return
		}
		b.count(field, r[1])
		before = r[1]
	}
}

// values checks a map by the length of its names and the bytes of its values.
func (b *bounds) values(field string, all map[string]string, entries, name, bytes int) {
	b.length(field, len(all), entries)
	n := 0
	for key, value := range all {
		b.text(field, key, name)
		n += len(value)
	}
	if n > bytes {
		b.fail("%s takes %d bytes; the limit is %d", field, n, bytes)
	}
}

func (b *bounds) outputs(field string, all map[string]string) { //nolint:unparam // the generator passes each bound its field
	b.values(field, all, job.MaxOutputs, maxWord, job.MaxOutputBytes)
}

func (b *bounds) inputs(field string, all map[string]string) {
	b.values(field, all, job.MaxNeeds*job.MaxOutputs, maxInput, job.MaxNeeds*job.MaxOutputBytes)
}

func (b *bounds) key(field, value string) { b.plain(field, value, maxKey) }

func (b *bounds) plainName(field, value string) { b.plain(field, value, maxWho) }

func (b *bounds) exitCode(field string, code int64) { b.number(field, code, -maxExit, maxExit) }

func (b *bounds) zoneOffset(field string, offset int64) {
	b.number(field, offset, int64(-day), int64(day))
}

func (b *bounds) unhealthy(field string, all map[string]string) {
	b.pairs(field, all, maxExecutors, maxExecutors*member.MaxHealthText)
}

func (b *bounds) workerLabels(field string, all map[string]string) {
	b.pairs(field, all, job.MaxWorkerLabels, job.MaxWorkerLabels*2*job.MaxLabel)
}

func (b *bounds) scopeLabels(field string, all map[string]string) {
	b.length(field, len(all), access.MaxScope)
	for name, value := range all {
		b.text(field, name, maxWho)
		b.text(field, value, maxText)
	}
}

func (b *bounds) known(field string, all []run.Known) {
	if n := run.KnownBytes(all); n > run.MaxKnownBytes {
		b.fail("%s takes %d bytes; the limit is %d", field, n, run.MaxKnownBytes)
	}
	for i := 0; b.err == nil && i < len(all); i++ {
		b.checkRunKnown(&all[i])
		b.inside(field)
	}
}

func (b *bounds) ticketsByLock(field string, all map[string]lock.Queue) {
	b.length(field, len(all), maxActive)
	for name, tickets := range all {
		b.word(field, name)
		b.checkLockState(&jobstate.LockState{Queue: tickets})
	}
}

func maxWaiting() int { return 2*needs.DefaultLimits().Waiting + run.MaxBackfills*run.MaxParallel }

func maxResults() int { return needs.MaxEnded + 2*(maxActive+maxWaiting()) }

func maxChained() int { return needs.DefaultLimits().Chains + 2*needs.DefaultLimits().EndedChains }
