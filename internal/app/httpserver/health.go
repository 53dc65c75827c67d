package httpserver

import (
	"encoding/json/v2"
	"net/http"
	"time"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// HandleHealth adds the health checks to mux. /healthz succeeds as long as the process is alive, whatever the state of
// Kafka. /readyz answers 200 while the process can do its main work, and otherwise 503 with the reasons.
func HandleHealth(mux *http.ServeMux, health *lifecycle.Health) {
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { reply(w, http.StatusOK, "ok\n") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) { replyReady(w, health.Status(time.Now())) })
}

// replyReady sends the answer of /readyz as JSON. Its status is 503 unless the process is ready, because probes read no body.
func replyReady(w http.ResponseWriter, answer readiness.Answer) {
	body, err := json.Marshal(answer)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	status := http.StatusOK
	if !answer.Ready {
		status = http.StatusServiceUnavailable
	}
	w.Header().Set("Content-Type", "application/json")
	reply(w, status, string(body)+"\n")
}

// reply sends the status and the body of a health check.
func reply(w http.ResponseWriter, status int, text string) {
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text)) // ignored: the client has gone
}
