package belfrytest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/client"
)

// SignedRequest returns the request with which a worker fires a timer, for the ServeHTTP of a client.TimerHandler.
// secret is that of the handler.
func SignedRequest(ctx context.Context, secret string, call client.Firing) (*http.Request, error) {
	body, err := json.Marshal(call)
	if err != nil {
		return nil, fmt.Errorf("belfrytest: %w", err)
	}
	id, timestamp := cmp.Or(call.Run, rand.Text()), strconv.FormatInt(time.Now().Unix(), 10)
	var signatures []string
	for text := range strings.FieldsSeq(secret) {
		key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(text, "whsec_"))
		if err != nil {
			return nil, errors.New("belfrytest: the secret must be whsec_ and a key in base64")
		}
		mac := hmac.New(sha256.New, key)
		mac.Write(append([]byte(id+"."+timestamp+"."), body...))
		signatures = append(signatures, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", bytes.NewReader(body))
	r.Header = http.Header{
		"Content-Type":      {"application/json"},
		"Webhook-Id":        {id},
		"Webhook-Timestamp": {timestamp},
		"Webhook-Signature": {strings.Join(signatures, " ")},
	}
	return r, nil
}

// Call returns the action of a job that sends signed calls to a handler. It fails unless the status is 2xx.
func Call(secret string, handler http.Handler) Action {
	return func(ctx context.Context, call client.Firing) (map[string]string, error) {
		r, err := SignedRequest(ctx, secret, call)
		if err != nil {
			return nil, err
		}
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		if w.Code < http.StatusOK || w.Code >= http.StatusMultipleChoices {
			return nil, fmt.Errorf("HTTP %d: %s", w.Code, strings.TrimSpace(w.Body.String()))
		}
		return map[string]string{}, nil
	}
}
