package broker

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
)

// prepareEnd writes the journal and the commit log before the broker ends a transaction.
// If that fails, it returns an answer that makes clients retry.
func (b *Broker) prepareEnd(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.EndTxnRequest)
	p := b.journal.Prepare(req, time.Now())
	err := b.journal.Write(p)
	if err == nil && p.Commit && b.commits != nil {
		err = b.commits.Append(repair.CommitEntry{Commit: &p})
	}
	if err == nil {
		delete(b.journal.Open, req.TransactionalID)
		b.unjournaled.end()
		return nil
	}
	if !errors.Is(err, repair.ErrStopped) {
		b.unjournaled.begin(time.Now())
		b.o.Log.Error("cannot write to the data folder, so transactions do not finish and runs do not start. Check its disk", "error", err)
	}
	resp := req.ResponseKind().(*kmsg.EndTxnResponse)
	resp.ErrorCode = kerr.CoordinatorNotAvailable.Code
	return resp
}
