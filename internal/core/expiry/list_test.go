package expiry_test

import (
	"crypto/ed25519"
	"crypto/x509"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/signature"
)

const day = 24 * time.Hour

func march(d int) time.Time { return time.Date(2027, time.March, d, 0, 0, 0, 0, time.UTC) }

func TestNear(t *testing.T) {
	for life, ahead := range map[time.Duration]time.Duration{365 * day: 14 * day, 90 * day: 14 * day, 10 * day: day, time.Hour: 6 * time.Minute} {
		e := expiry.End{At: march(20), From: march(20).Add(-life)}
		require.False(t, e.Near(e.At.Add(-ahead-time.Second)), life)
		require.True(t, e.Near(e.At.Add(-ahead)), life)
		require.True(t, e.Near(e.At.Add(100*day)), life)
	}
	require.False(t, expiry.End{}.Near(march(1)), "it never ends")
}

func TestAChainEndsWithItsFirstCertificateAndABundleWithItsLast(t *testing.T) {
	all := []*x509.Certificate{{NotAfter: march(2)}, {NotAfter: march(1)}, {NotAfter: march(3)}}
	require.Equal(t, march(1), expiry.OfChain(expiry.HTTPSCertificate, "", all).At)
	require.Equal(t, march(3), expiry.OfAuthorities(expiry.CallCA, "", all).At)
}

func TestCalendars(t *testing.T) {
	set, err := jobfile.Parse([]jobfile.File{{Name: "jobs.yaml", Data: []byte(`
calendars: {old: [2026-01-01], paydays: [2027-03-19], campaign: [2027-03-19, final: true], mondays: [{rrule: "FREQ=WEEKLY;BYDAY=MO"}]}
jobs:
- {name: pay, command: x, schedule: "@daily", timezone: Europe/Berlin, only_on: [old, paydays]}
- {name: follower, command: x, needs: [pay]}
- {name: paused-follower, command: x, needs: [pay], paused: true}
- {name: endless, command: x, schedule: "@daily", only_on: [paydays, mondays]}
- {name: except, command: x, schedule: "@daily", except_on: [mondays, campaign, paydays]}
- {name: manual, command: x, except_on: paydays}
- {name: final-except, command: x, schedule: "@daily", except_on: campaign}
- {name: final, command: x, schedule: "@daily", only_on: campaign, except_on: paydays}
- {name: final-follower, command: x, needs: [final]}
- {name: paused, command: x, schedule: "@daily", only_on: paydays, paused: true}
`)}})
	require.NoError(t, err)
	at := func(now time.Time) (texts []string, ended int) {
		l := expiry.NewList(now)
		for i := range set.Jobs {
			l.AddJob(&set.Jobs[i], march(1))
		}
		l.AddFollowers(job.GraphOf(set.Jobs))
		warnings, _ := l.Warnings()
		for _, w := range warnings {
			texts = append(texts, w.Text(func(t time.Time) string { return t.Format(time.DateTime) }))
		}
		return texts, l.JobsEnded()
	}
	texts, _ := at(march(5))
	require.Empty(t, texts)
	texts, ended := at(march(6))
	require.Equal(t, []string{
		`The calendar "paydays" expires at 2027-03-19 23:00:00. After that, its jobs never run again. This affects follower, pay.`,
		`The calendar "paydays" in except_on expires at 2027-03-20 00:00:00. After that, its jobs run on days that you may want to exclude. This affects except.`,
	}, texts)
	require.Zero(t, ended)
	_, ended = at(march(20))
	require.Equal(t, 2, ended)
}

// Older releases drop the field, and must agree with this one on the version and the signature.
func TestAFinalCalendarKeepsVersionAndSignature(t *testing.T) {
	parse := func(text string) job.Job {
		set, err := jobfile.Parse([]jobfile.File{{Name: "jobs.yaml", Data: []byte(text)}})
		require.NoError(t, err)
		return set.Jobs[0]
	}
	const jobs = `jobs: [{name: pay, command: x, schedule: "@daily", except_on: move}]`
	plain, final := parse("calendars: {move: [2027-03-19]}\n"+jobs), parse("calendars: {move: [2027-03-19, final: true]}\n"+jobs)
	require.Equal(t, plain.Version(), final.Version())
	require.NotEqual(t, plain.Digest(), final.Digest())

	var err error
	plain.Signature, err = signature.Sign(&final, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), march(1))
	require.NoError(t, err)
	_, err = signature.Of(&plain)
	require.NoError(t, err)
	require.True(t, parse(jobfile.YAML(final)).ExceptOn[0].Final)
}

func TestSignaturesAndTrust(t *testing.T) {
	key, l := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), expiry.NewList(march(1))
	for i := 20; i > 1; i-- {
		j := job.Job{Name: fmt.Sprintf("j%02d", i), Cluster: "east"}
		var err error
		j.Signature, err = signature.Sign(&j, key, march(i))
		require.NoError(t, err)
		l.AddJob(&j, march(-60))
	}
	trust := []expiry.End{
		{Kind: expiry.TrustedKey, Name: expiry.KeyID(key.Public().(ed25519.PublicKey)), At: march(9)},
		{Kind: expiry.TrustedKey, Name: "rotated out", At: march(9)},
	}
	l.AddSettings(expiry.Process{Role: "worker", Name: "w1", Cluster: "east"}, trust)
	l.AddSettings(expiry.Process{Role: "worker", Name: "w2", Cluster: "west"}, trust)
	warnings, totals := l.Warnings()
	require.Equal(t, map[expiry.Kind]int{expiry.Signature: 1, expiry.TrustedKey: 1}, totals)
	require.Equal(t, march(2), warnings[0].At)
	require.Equal(t, []string{"j02", "j03", "j04", "j05", "j06"}, warnings[0].Jobs)
	require.Equal(t, []int{14, 19}, []int{warnings[0].JobCount, warnings[1].JobCount})
}

func TestOneKindDoesNotHideAnother(t *testing.T) {
	l := expiry.NewList(march(1))
	for i := range 100 {
		l.AddSettings(expiry.Process{Name: fmt.Sprint("w", i)}, []expiry.End{{Kind: expiry.KafkaCA, At: march(2)}})
	}
	https := []expiry.End{{Kind: expiry.HTTPSCertificate, At: march(3)}}
	l.AddReport(expiry.Report{Server: "alive", At: march(1), Ends: https})
	l.AddReport(expiry.Report{Server: "dead", At: march(0), Ends: https})
	warnings, totals := l.Warnings()
	require.Len(t, warnings, expiry.MaxOfKind+1)
	require.Equal(t, map[expiry.Kind]int{expiry.KafkaCA: 100, expiry.HTTPSCertificate: 1}, totals)
}
