package client

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	// tolerance is how far the time of a signature may be from now.
	tolerance = 5 * time.Minute
	maxCall   = 1 << 20
)

// Verify returns a handler that passes signed calls on to next, and answers all others with 401. The secret is
// that of the job's sign. While you rotate it, it holds several keys, separated by white space.
func Verify(secret string, next http.Handler) (http.Handler, error) {
	errSecret := errors.New("belfry: the secret must be whsec_ and a key in base64")
	var keys [][]byte
	for text := range strings.FieldsSeq(secret) {
		key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(text, "whsec_"))
		if err != nil || len(key) == 0 {
			return nil, errSecret
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, errSecret
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxCall))
		if err != nil || !signed(keys, r.Header, body, time.Now()) {
			http.Error(w, "the signature is missing, wrong or more than five minutes off", http.StatusUnauthorized)
			return
		}
		r = r.WithContext(r.Context())
		r.Body = io.NopCloser(bytes.NewReader(body))
		next.ServeHTTP(w, r)
	}), nil
}

// signed follows the Standard Webhooks specification.
func signed(keys [][]byte, h http.Header, body []byte, now time.Time) bool {
	timestamp := h.Get("Webhook-Timestamp")
	if seconds, err := strconv.ParseInt(timestamp, 10, 64); err != nil || now.Sub(time.Unix(seconds, 0)).Abs() > tolerance {
		return false
	}
	for _, key := range keys {
		mac := hmac.New(sha256.New, key)
		mac.Write(append([]byte(h.Get("Webhook-Id")+"."+timestamp+"."), body...))
		want := base64.StdEncoding.AppendEncode([]byte("v1,"), mac.Sum(nil))
		for signature := range strings.FieldsSeq(h.Get("Webhook-Signature")) {
			if hmac.Equal([]byte(signature), want) {
				return true
			}
		}
	}
	return false
}

// Firing is the call of a timer. Its signature covers all fields.
type Firing struct {
	Job    string            `json:"job"`
	Key    string            `json:"key"`
	Due    time.Time         `json:"due"`
	Params map[string]string `json:"params"`
	// Run is the same in all attempts, so it tells a retry from a new timer.
	Run string `json:"-"`
}

// TimerHandler is like Verify, and calls fire for each timer. If that returns an error, the job's retries apply.
func TimerHandler(secret string, fire func(context.Context, Firing) error) (http.Handler, error) {
	return Verify(secret, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f := Firing{Run: r.Header.Get("Webhook-Id")}
		if err := json.UnmarshalRead(r.Body, &f); err != nil || f.Key == "" {
			http.Error(w, "this is not the call of a timer; the job needs timers, and no body", http.StatusBadRequest)
		} else if err := fire(r.Context(), f); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}))
}
