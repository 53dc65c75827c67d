package readiness

import "time"

// The codes of servers.
const (
	// HistoryBehind: the server's history does not match the contents of Kafka.
	HistoryBehind Code = "history_behind"
	// NotServing: the server cannot listen on its address, or has no certificate.
	NotServing Code = "not_serving"
)

// Server contains the facts about a server.
type Server struct {
	Name      string
	StartedAt time.Time
	// Complete says that the history contains everything that was in Kafka when
	// the server started. LastError says why the history does not advance, or is
	// empty.
	Complete  bool
	LastError string
	// NotServing says why no request can arrive, or is empty.
	NotServing string
}

// Reasons returns why the server is not ready.
func (s Server) Reasons(time.Time) []Reason {
	role := Role{Name: s.Name}
	switch {
	case s.NotServing != "":
		return []Reason{role.reason(NotServing, s.StartedAt, "%s", s.NotServing)}
	case s.LastError != "":
		return []Reason{role.reason(HistoryBehind, s.StartedAt, "the run history is not being updated: %s", s.LastError)}
	case !s.Complete:
		return []Reason{role.reason(Starting, s.StartedAt, "loading the run history from Kafka")}
	}
	return nil
}
