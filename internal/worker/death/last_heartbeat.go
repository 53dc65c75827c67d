package death

import (
	"slices"
	"sync"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// LastHeartbeat keeps the Message up to date that the keeper acts on if this worker dies. Its heartbeat tells
// schedulers at once, so that runs need not wait until the worker counts as silent or gone. Schedulers
// conclude from it that nothing runs any more, so it is withheld while a command runs that the keeper does not
// end.
//
// The goroutines of runs, the reporter and the heartbeater all write it, and only the keeper reads the result.
type LastHeartbeat struct {
	executors executor.Table
	register  func([]byte)

	mu           sync.Mutex
	message      *heartbeat.LastHeartbeat // nil if none is wanted
	unsupervised map[run.Key]bool         // runs whose commands may outlive the keeper
	cleanups     map[job.Kind][]byte      // what the keeper must do first, and in any case
}

// NewLastHeartbeat returns a LastHeartbeat that tells the keeper nothing before Arm. register hands an encoded
// Message to the keeper, and is nil if there is no keeper.
func NewLastHeartbeat(executors executor.Table, register func([]byte)) *LastHeartbeat {
	return &LastHeartbeat{executors: executors, register: register}
}

// Arm gives the keeper its first Message. It is called once at startup, before the first heartbeat. With a nil
// message, the keeper only cleans up.
func (l *LastHeartbeat) Arm(message *heartbeat.LastHeartbeat) {
	if l.register == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.message, l.cleanups = message, CleanupArguments(l.executors)
	l.update()
}

// MayOutliveKeeper reports whether the command of r may go on after the worker has died and its keeper has
// cleaned up. Such a run needs Withhold before its start, and Settle after its end.
func (l *LastHeartbeat) MayOutliveKeeper(r *run.Run) bool {
	e, offered := l.executors[r.Kind()]
	return r.OnWorkerExit == job.ExitKeep || r.Linger || !offered || !e.Capabilities().EndsWithWorker
}

// Withhold keeps the keeper from sending the last heartbeat until Settle is called for the same run. It must
// be called before a command starts that may outlive the keeper, or when such a command is adopted.
func (l *LastHeartbeat) Withhold(k run.Key) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unsupervised == nil {
		l.unsupervised = map[run.Key]bool{}
	}
	l.unsupervised[k] = true
	l.update()
}

// Settle undoes Withhold. The reporter calls it once Kafka has acknowledged the run's last event. It may wait
// for the keeper, so it must not be called in a produce callback.
func (l *LastHeartbeat) Settle(k run.Key) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unsupervised[k] {
		delete(l.unsupervised, k)
		l.update()
	}
}

// Announce copies the starts that a heartbeat announces into the last heartbeat. The heartbeater calls it
// before each heartbeat is sent. Schedulers take the last heartbeat for the latest one, so without this they
// could miss a start whose `starting` event never reached Kafka.
func (l *LastHeartbeat) Announce(said run.Claims) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.message != nil && !slices.Equal(l.message.Heartbeat.Claims.Announced, said.Announced) {
		l.message.Heartbeat.Claims = run.Claims{Announced: said.Announced}
		l.update()
	}
}

// update encodes the Message and hands it to the keeper, after each change. The caller must hold mu.
func (l *LastHeartbeat) update() {
	if l.message == nil && len(l.cleanups) == 0 {
		return
	}
	m := Message{Cleanups: l.cleanups}
	if l.message != nil && len(l.unsupervised) == 0 {
		m.Heartbeat, _ = topic.Marshal(l.message) // without it, silence says the same, only later
	}
	encoded, _ := topic.Marshal(m) // it has only bytes
	l.register(encoded)
}
