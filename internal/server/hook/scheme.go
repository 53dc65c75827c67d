package hook

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// scheme says how a sender proves that it has the secret.
type scheme string

const (
	gitHub           scheme = "github"
	standardWebhooks scheme = "standard-webhooks"
	sharedToken      scheme = "token"
)

// clockTolerance is how far the timestamp of a Standard Webhook may be from the server's time.
const clockTolerance = 5 * time.Minute

// verify returns why a delivery does not come from the hook's sender, or nil.
func (d *definition) verify(in *delivery, now time.Time) error {
	if !slices.ContainsFunc(d.secrets, func(secret []byte) bool { return d.Scheme.proves(in, secret) }) {
		return fmt.Errorf("the signature or token does not match the secret (scheme %s)", d.Scheme)
	}
	seconds, _ := strconv.ParseInt(in.header.Get("Webhook-Timestamp"), 10, 64) // a wrong one is too old
	if d.Scheme == standardWebhooks && now.Sub(time.Unix(seconds, 0)).Abs() > clockTolerance {
		return fmt.Errorf("the delivery's timestamp is more than %s from this server's time", clockTolerance)
	}
	return nil
}

func (s scheme) proves(in *delivery, secret []byte) bool {
	if s == gitHub && in.isForm && s.signs(in.header, in.payload, secret) { // Gitea signs the JSON of its form
		return true
	}
	return s.signs(in.header, in.body, secret)
}

func (s scheme) signs(h http.Header, body, secret []byte) bool {
	signed := func(prefix string) []byte {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(prefix))
		mac.Write(body)
		return mac.Sum(nil)
	}
	var want string
	var given []string
	switch s {
	case gitHub:
		want, given = "sha256="+hex.EncodeToString(signed("")), h.Values("X-Hub-Signature-256")
	case standardWebhooks:
		want = "v1," + base64.StdEncoding.EncodeToString(signed(h.Get("Webhook-Id")+"."+h.Get("Webhook-Timestamp")+"."))
		given = strings.Fields(h.Get("Webhook-Signature"))
	case sharedToken:
		want, given = string(secret), []string{h.Get("X-Gitlab-Token")}
		if kind, token, _ := strings.Cut(h.Get("Authorization"), " "); strings.EqualFold(kind, "Bearer") {
			given = append(given, token)
		}
	}
	return slices.ContainsFunc(given, func(proof string) bool { return hmac.Equal([]byte(proof), []byte(want)) })
}

// deliveryID returns what the repetitions of a delivery have in common. One without an ID is always new.
func (s scheme) deliveryID(h http.Header) string {
	own := map[scheme]string{gitHub: "X-GitHub-Delivery", standardWebhooks: "Webhook-Id"}[s]
	return cmp.Or(h.Get(own), h.Get("Idempotency-Key"), rand.Text())
}
