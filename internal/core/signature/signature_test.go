package signature_test

import (
	"crypto/ed25519"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/signature"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

func key(seed byte) ed25519.PrivateKey {
	text := make([]byte, ed25519.SeedSize)
	text[0] = seed
	return ed25519.NewKeyFromSeed(text)
}

func trusting(keys ...ed25519.PrivateKey) signature.Keys {
	var all signature.Keys
	for _, k := range keys {
		all = append(all, signature.Key{Public: k.Public().(ed25519.PublicKey)})
	}
	return all
}

func noon() time.Time { return time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC) }

// signed returns a job in which every field has a value, signed by key 1 for a day.
func signed(t *testing.T) job.Job {
	var j job.Job
	for _, f := range reflect.VisibleFields(reflect.TypeFor[job.Job]()) {
		fill(t, reflect.ValueOf(&j).Elem().FieldByIndex(f.Index), 1)
	}
	sign(t, &j)
	return j
}

func sign(t *testing.T, j *job.Job) {
	var err error
	j.Signature, err = signature.Sign(j, key(1), noon().Add(24*time.Hour))
	require.NoError(t, err)
}

// fill gives v a value that depends on n.
func fill(t *testing.T, v reflect.Value, n int64) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(string(rune('a' + n)))
	case reflect.Bool:
		v.SetBool(n%2 == 1)
	case reflect.Int, reflect.Int32, reflect.Int64:
		v.SetInt(n)
		if v.Type() == reflect.TypeFor[time.Duration]() {
			v.SetInt(n * int64(time.Millisecond))
		}
	case reflect.Float64:
		v.SetFloat(float64(n))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(t, v.Index(0), n)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		value := reflect.New(v.Type().Elem()).Elem()
		fill(t, value, n)
		v.SetMapIndex(reflect.ValueOf("key"), value)
	case reflect.Interface:
		v.Set(reflect.ValueOf(string(rune('a' + n))))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, v.Elem(), n)
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(noon().Add(time.Duration(n) * time.Hour)))
			return
		}
		for _, field := range v.Fields() {
			fill(t, field, n)
		}
	default:
		require.Failf(t, "a field of a new kind", "%s", v.Kind())
	}
}

// runOf returns a run with copies of all fields of j that runs have.
func runOf(j *job.Job) run.Run {
	r := run.Run{V: 1, ID: "id", Job: j.Name, Due: noon(), Attempt: 2, Fence: 7, Hops: 1, Trigger: run.TriggerReplay}
	from, to := reflect.ValueOf(j).Elem(), reflect.ValueOf(&r).Elem()
	for _, f := range reflect.VisibleFields(reflect.TypeFor[run.Run]()) {
		if v := from.FieldByName(f.Name); v.IsValid() && f.Name != "Unknown" {
			to.FieldByIndex(f.Index).Set(v)
		}
	}
	r.Signature = signature.ForRuns(j)
	return r
}

// A change of any field, in the definition or on the way to the worker, breaks the
// signature. Fields are found by reflection, so that a new one cannot be forgotten.
func TestASignatureCoversEveryField(t *testing.T) {
	j := signed(t)
	_, err := signature.Of(&j)
	require.NoError(t, err)
	r := runOf(&j)
	require.NoError(t, trusting(key(1)).Check(&r, noon()))

	for _, f := range reflect.VisibleFields(reflect.TypeFor[job.Job]()) {
		if f.Name == "Signature" {
			continue
		}
		changed := signed(t)
		fill(t, reflect.ValueOf(&changed).Elem().FieldByIndex(f.Index), 2)
		_, err := signature.Of(&changed)
		require.ErrorContains(t, err, "another definition", f.Name)
		r := runOf(&changed)
		require.ErrorContains(t, trusting(key(1)).Check(&r, noon()), "another definition", f.Name)
	}
	copied := 0
	for _, f := range reflect.VisibleFields(reflect.TypeFor[run.Run]()) {
		if _, ok := reflect.TypeFor[job.Job]().FieldByName(f.Name); f.Name != "Job" && !ok || f.Name == "Signature" || f.Name == "Unknown" {
			continue
		}
		copied++
		r := runOf(&j)
		fill(t, reflect.ValueOf(&r).Elem().FieldByIndex(f.Index), 2)
		require.ErrorContains(t, trusting(key(1)).Check(&r, noon()), "another definition", f.Name)
	}
	require.Greater(t, copied, 10)

	r.ParamValues = map[string]string{"key": "other"}
	require.NoError(t, trusting(key(1)).Check(&r, noon()), "operators set the values of parameters")
}

func TestWhoseSignatureCountsAndUntilWhen(t *testing.T) {
	j := signed(t)
	good := runOf(&j)
	ending := signature.Keys{{Public: key(1).Public().(ed25519.PublicKey), Until: noon()}}
	for _, c := range []struct {
		name, text string
		keys       signature.Keys
		at         time.Time
		why        string
	}{
		{"valid", good.Signature, trusting(key(2), key(1)), noon(), ""},
		{"none", "", trusting(key(1)), noon(), "the job is not signed"},
		{"of another key", good.Signature, trusting(key(2)), noon(), "a key that this worker does not trust"},
		{"no keys", good.Signature, nil, noon(), "a key that this worker does not trust"},
		{"about to end", good.Signature, trusting(key(1)), noon().Add(24*time.Hour - time.Nanosecond), ""},
		{"ended", good.Signature, trusting(key(1)), noon().Add(24 * time.Hour), "the job's signature expired on 2026-12-19"},
		{"key ended", good.Signature, ending, noon(), "trust in the job's signing key expired on 2026-12-18"},
		{"longer end", replaced(good.Signature, "2026-12-19", "2027-12-19"), trusting(key(1)), noon(), "another definition"},
		{"no rest", j.Signature, trusting(key(1)), noon(), "another definition"},
		{"cut", good.Signature[:100], trusting(key(1)), noon(), "cannot be read"},
		{"garbage", "a.b.c", trusting(key(1)), noon(), "cannot be read"},
	} {
		r := good
		r.Signature = c.text
		err := c.keys.Check(&r, c.at)
		if c.why == "" {
			require.NoError(t, err, c.name)
			continue
		}
		require.ErrorContains(t, err, c.why, c.name)
	}
}

// The signature of one job is worth nothing for another one.
func TestASignatureIsForOneJob(t *testing.T) {
	one, other := signed(t), signed(t)
	other.Name, other.Command = "other", []string{"rm"}
	sign(t, &other)
	r := runOf(&one)
	r.Signature = signature.ForRuns(&other)
	require.ErrorContains(t, trusting(key(1)).Check(&r, noon()), "another definition")
}

func replaced(text, old, with string) string {
	b := []byte(text)
	for i := range len(b) - len(old) {
		if text[i:i+len(old)] == old {
			copy(b[i:], with)
		}
	}
	return string(b)
}

func TestKeysAreWrittenAsOpensslDoes(t *testing.T) {
	private, public, err := signature.Encode(key(1))
	require.NoError(t, err)
	again, err := signature.Private(private)
	require.NoError(t, err)
	require.True(t, again.Equal(key(1)))
	open, err := signature.Public(public)
	require.NoError(t, err)
	require.True(t, open.Equal(key(1).Public()))

	_, err = signature.Public(private)
	require.ErrorContains(t, err, "BEGIN PUBLIC KEY")
	_, err = signature.Private([]byte("hello"))
	require.ErrorContains(t, err, "BEGIN PRIVATE KEY")
}

// Signatures of earlier releases stay valid: a field that is added later must be left
// out of records as long as it has its default.
func TestSignaturesStayValid(t *testing.T) {
	text, err := os.ReadFile(repo.Path(t, "internal/core/topic/testdata/v1/job-signed.json"))
	require.NoError(t, err)
	j, err := topic.DecodeJob(text)
	require.NoError(t, err)
	_, err = signature.Of(&j.Job)
	require.NoError(t, err)

	text, err = os.ReadFile(repo.Path(t, "internal/core/topic/testdata/v1/run-signed.json"))
	require.NoError(t, err)
	r, err := topic.DecodeRun(text, "")
	require.NoError(t, err)
	require.NoError(t, trusting(key(1)).Check(&r, noon()))
}

// BenchmarkCheck is what a signed run costs its worker.
func BenchmarkCheck(b *testing.B) {
	j := job.Job{Name: "backup", Cluster: "cluster-a", Action: job.Action{Command: []string{"/bin/sh", "-c", "make backup"}}}
	var err error
	j.Signature, err = signature.Sign(&j, key(1), noon().Add(time.Hour))
	require.NoError(b, err)
	r := run.Run{Job: j.Name, Cluster: j.Cluster, Action: job.Action{Command: j.Command}, OnLost: j.WithDefaults().OnLost, Signature: signature.ForRuns(&j)}
	keys := trusting(key(1))
	for b.Loop() {
		require.NoError(b, keys.Check(&r, noon()))
	}
}
