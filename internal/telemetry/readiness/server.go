package readiness

import "time"

// HistoryBehind: the server's history does not match the contents of Kafka.
const HistoryBehind Code = "history_behind"

// Server contains the facts about a server.
type Server struct {
	Name      string
	StartedAt time.Time
	// Complete says that the history contains everything that was in Kafka when
	// the server started. LastError says why the history does not advance, or is
	// empty.
	Complete  bool
	LastError string
}

// Reasons returns why the server is not ready.
func (s Server) Reasons(time.Time) []Reason {
	role := Role{Name: s.Name}
	switch {
	case s.LastError != "":
		return []Reason{role.reason(HistoryBehind, s.StartedAt, "the run history is not being updated: %s", s.LastError)}
	case !s.Complete:
		return []Reason{role.reason(Starting, s.StartedAt, "loading the run history from Kafka")}
	}
	return nil
}
