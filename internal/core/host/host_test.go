package host

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

func TestFileIsReadWholeOrRefused(t *testing.T) {
	text, err := File{Name: "web1", Cluster: "web", Brokers: []string{"a:1"}, Key: "SECRET\nSECRET\n", Password: "SECRET"}.Encode()
	require.NoError(t, err)
	crlf, utf16 := bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n")), []byte{0xff, 0xfe}
	for _, c := range crlf {
		utf16 = binary.LittleEndian.AppendUint16(utf16, uint16(c))
	}
	for _, saved := range [][]byte{text, crlf, append([]byte("\xef\xbb\xbf"), text...), utf16} {
		f, err := ParseFile(textfile.Decode(saved))
		require.NoError(t, err)
		require.Equal(t, "SECRET\nSECRET\n", f.Key)
	}
	for n := range len(text) - 1 {
		_, err := ParseFile(text[:n])
		require.Error(t, err, "cut after %d bytes", n)
		require.NotContains(t, err.Error(), "SEC")
	}
	_, err = ParseFile(bytes.Replace(text, []byte("web1"), []byte("web2"), 1))
	require.ErrorContains(t, err, "edited")
	_, err = ParseFile(bytes.Replace(text, []byte(": 1,"), []byte(": 2,"), 1))
	require.ErrorContains(t, err, "upgrade")
}

func TestProblem(t *testing.T) {
	certificate, _, err := NewCertificate("up", "secret")
	require.NoError(t, err)
	now, l, trusts := time.Unix(1e9, 0), &Listener{Certificate: certificate}, Fingerprint(certificate)
	for want, c := range map[string]struct {
		listener *Listener
		host     Host
	}{
		"^$":                 {l, Host{Certificate: "c", Trusts: trusts, EndsAt: now.Add(WarnBefore + 1)}},
		"expires at.*renew":  {l, Host{Certificate: "c", Trusts: trusts, EndsAt: now.Add(WarnBefore)}},
		"expired at.*renew":  {l, Host{Certificate: "c", Trusts: trusts, EndsAt: now}},
		"secret.*--replace":  {l, Host{Certificate: "c", Trusts: "other"}},
		"--hosts-listen":     {nil, Host{Certificate: "c"}},
		"CA cert.*--replace": {nil, Host{EndsAt: now.Add(time.Hour)}},
	} {
		what, remedy := (&Registry{Listener: c.listener}).Problem(&c.host, now)
		require.Regexp(t, want, what+remedy)
	}
}

func TestRoom(t *testing.T) {
	r := Registry{Hosts: map[string]Host{}, Listener: &Listener{}}
	for i := range MaxOnUp {
		require.NoError(t, r.CheckRoom())
		r.Hosts[strconv.Itoa(i)] = Host{}
	}
	require.ErrorContains(t, r.CheckRoom(), "belfry move")
	r.Listener = nil
	require.NoError(t, r.CheckRoom())
}

func TestAuthoritiesLeaveKeysOut(t *testing.T) {
	certificate, key, err := NewCertificate("ca", "secret")
	require.NoError(t, err)
	valid, end := Authorities(key+certificate, time.Unix(1e9, 0))
	require.Equal(t, certificate, valid)
	require.Equal(t, 9999, end.Year())
}

func TestReplace(t *testing.T) {
	now := time.Unix(1e9, 0)
	in := func(hours int) time.Time { return now.Add(time.Duration(hours) * time.Hour) }
	h := Host{User: "current", OldFiles: []Host{{User: "long", EndsAt: in(48)}, {User: "short", EndsAt: in(1)}, {User: "over", EndsAt: now}}}

	require.Equal(t, Replacement{
		Kept:    []Host{{User: "current", EndsAt: in(24)}, {User: "long", EndsAt: in(24)}, {User: "short", EndsAt: in(1)}},
		Revoked: []Host{{User: "over", EndsAt: now}},
	}, h.Replace("new", 24*time.Hour, now))

	atOnce := h.Replace("new", 0, now)
	require.Empty(t, atOnce.Kept)
	require.Len(t, atOnce.Revoked, 4)
	require.Len(t, h.Replace("long", 0, now).Revoked, 3, "the user of the new file keeps its rights")
}

func TestOldFileOnKafkaIsAProblemAfterItsGracePeriod(t *testing.T) {
	end := time.Unix(1e9, 0)
	h := Host{Name: "web1", OldFiles: []Host{{EndsAt: end}}}
	what, _ := new(Registry).Problem(&h, end.Add(-time.Second))
	require.Empty(t, what)
	_, remedy := new(Registry).Problem(&h, end)
	require.Equal(t, "belfry host revoke-old web1", remedy)
}
