package pagerduty

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// Status is the status of an incident.
type Status string

// The statuses.
const (
	Triggered    Status = "triggered"
	Acknowledged Status = "acknowledged"
	Resolved     Status = "resolved"
)

// Incident combines the events with the same key. A trigger after the incident
// is resolved opens a new one.
type Incident struct {
	RoutingKey string    `json:"routing_key"`
	DedupKey   string    `json:"dedup_key"`
	Status     Status    `json:"status"`
	Events     int       `json:"events"`
	Opened     time.Time `json:"opened"`
	Ended      time.Time `json:"ended,omitzero"`
	Latest     Event     `json:"latest"` // the latest trigger
	// Alerts contains when a trigger first named each alert. Several can share an incident.
	Alerts map[string]time.Time `json:"alerts"`
}

// trigger notes an event that opens or continues the incident.
func (i *Incident) trigger(e Event, now time.Time) {
	i.Events++
	i.Latest = e
	details, _ := e.Payload.CustomDetails.(map[string]any)
	names, _ := details["alerts"].(string)
	for _, name := range append(strings.Fields(names), e.Payload.Class) {
		if _, known := i.Alerts[name]; !known {
			i.Alerts[name] = now
		}
	}
}

// Answer determines how the server answers events.
type Answer string

// The answers. Nothing accepts the connection but never answers.
const (
	OK          Answer = "ok"
	TooMany     Answer = "429"
	ServerError Answer = "500"
	Nothing     Answer = "nothing"
)

// maxIncidents is the maximum number of incidents. The server forgets the
// oldest resolved ones first.
const maxIncidents = 10_000

// Server is the stand-in. Its zero value accepts every routing key.
type Server struct {
	// Keys contains the accepted routing keys. If it is empty, all are
	// accepted.
	Keys []string

	mu        sync.Mutex
	answer    Answer
	incidents []*Incident
	refused   int
	alive     time.Time
	made      int
}

// Answer changes the answers to all later events.
func (s *Server) Answer(a Answer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = a
}

// Incidents returns all incidents, the oldest first.
func (s *Server) Incidents() []Incident {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]Incident, 0, len(s.incidents))
	for _, i := range s.incidents {
		one := *i
		one.Alerts = maps.Clone(i.Alerts)
		all = append(all, one)
	}
	return all
}

// Refused returns how many events were refused.
func (s *Server) Refused() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refused
}

// Alive returns the time of the watchdog's last signal.
func (s *Server) Alive() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.alive
}

// ServeHTTP answers /v2/enqueue like PagerDuty. In addition, /incidents lists
// the incidents, /answer?with=429 changes the answers, and /watchdog receives
// the watchdog's signals.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.Method + " " + r.URL.Path {
	case "POST /v2/enqueue":
		s.enqueue(w, r)
	case "POST /watchdog":
		s.mu.Lock()
		s.alive = time.Now()
		s.mu.Unlock()
	case "POST /answer":
		with := Answer(r.URL.Query().Get("with"))
		if !slices.Contains([]Answer{OK, TooMany, ServerError, Nothing}, with) {
			reply(w, http.StatusBadRequest, map[string]string{"message": "with is ok, 429, 500 or nothing"})
			return
		}
		s.Answer(with)
	case "GET /incidents":
		reply(w, http.StatusOK, s.Incidents())
	default:
		http.NotFound(w, r)
	}
}

func (s *Server) enqueue(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxEvent))
	if err != nil {
		reply(w, http.StatusRequestEntityTooLarge, refusal("Event object is too large", err.Error()))
		return
	}
	s.mu.Lock()
	answer := s.answer
	s.mu.Unlock()
	switch answer {
	case TooMany:
		reply(w, http.StatusTooManyRequests, refusal("Requests for this service are arriving too quickly"))
		return
	case ServerError:
		reply(w, http.StatusInternalServerError, refusal("Internal error"))
		return
	case Nothing:
		<-r.Context().Done()
		return
	case OK:
	}
	e, problems := decode(body)
	if len(problems) == 0 && len(s.Keys) > 0 && !slices.Contains(s.Keys, e.RoutingKey) {
		problems = []string{"Invalid routing key"}
	}
	if len(problems) > 0 {
		s.mu.Lock()
		s.refused++
		s.mu.Unlock()
		reply(w, http.StatusBadRequest, refusal("Event object is invalid", problems...))
		return
	}
	reply(w, http.StatusAccepted, map[string]string{
		"status": "success", "message": "Event processed", "dedup_key": s.take(e, time.Now()),
	})
}

// take adds an event to its incident and returns the key.
func (s *Server) take(e Event, now time.Time) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.DedupKey == "" {
		s.made++
		e.DedupKey = fmt.Sprintf("made-%d", s.made)
	}
	open := s.open(e.RoutingKey, e.DedupKey)
	switch {
	case e.EventAction == "trigger" && open == nil:
		s.makeRoom()
		open = &Incident{RoutingKey: e.RoutingKey, DedupKey: e.DedupKey, Status: Triggered, Opened: now, Alerts: map[string]time.Time{}}
		open.trigger(e, now)
		s.incidents = append(s.incidents, open)
	case open == nil: // PagerDuty also accepts a resolve without an incident
	case e.EventAction == "trigger":
		open.trigger(e, now)
	case e.EventAction == "acknowledge":
		open.Events++
		open.Status = Acknowledged
	default:
		open.Events++
		open.Status, open.Ended = Resolved, now
	}
	return e.DedupKey
}

func (s *Server) open(routing, dedup string) *Incident {
	for _, i := range s.incidents {
		if i.RoutingKey == routing && i.DedupKey == dedup && i.Status != Resolved {
			return i
		}
	}
	return nil
}

func (s *Server) makeRoom() {
	if len(s.incidents) < maxIncidents {
		return
	}
	ended := slices.IndexFunc(s.incidents, func(i *Incident) bool { return i.Status == Resolved })
	s.incidents = slices.Delete(s.incidents, max(ended, 0), max(ended, 0)+1)
}

func refusal(message string, problems ...string) map[string]any {
	return map[string]any{"status": "invalid event", "message": message, "errors": problems}
}

func reply(w http.ResponseWriter, status int, answer any) {
	body, err := json.Marshal(answer)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n')) // the sender may have given up
}
