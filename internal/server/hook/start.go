package hook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"golang.org/x/time/rate"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// start sets the timer of a verified delivery. One that cannot run becomes a dead letter, because
// most senders do not repeat it.
func (h *Handler) start(ctx context.Context, name string, d *definition, in *delivery, limiter *rate.Limiter) answer {
	ignored, errMatch := d.whyIgnored(in)
	request, errParams := d.request(name, in, h.o.Now())
	unreadable := cmp.Or(errMatch, errParams)
	wanted := errMatch != nil || ignored == ""
	conditional := in.header.Get("If-Match")+in.header.Get("If-None-Match")+in.header.Get("If-Unmodified-Since") != ""
	withinRate := limiter.AllowN(h.o.Now(), 1)
	var a answer
	switch {
	case !withinRate:
		a = refusal(http.StatusTooManyRequests, fmt.Sprintf("the hook is limited to %d deliveries a second. Raise its rate to allow more", d.Rate), nil)
		if wanted {
			wanted = h.overRate.AllowN(h.o.Now(), 1)
		}
	case conditional:
		a = refusal(http.StatusUnprocessableEntity, "a hook cannot check If-Match, If-None-Match or If-Unmodified-Since", nil)
	case !wanted:
		a = answer{Result: "ignored", Why: ignored, status: http.StatusOK} // senders turn off a hook that fails
	case unreadable != nil:
		a = refusal(http.StatusUnprocessableEntity, unreadable.Error(), nil)
	default:
		a = h.send(ctx, request)
	}
	if !wanted || a.status == http.StatusAccepted || a.status == http.StatusServiceUnavailable {
		return a
	}
	kept := &request
	if unreadable != nil {
		kept = nil // a requeue would run it with the defaults
	}
	if err := h.o.Refuse(ctx, d.Job, kept, fmt.Sprintf("webhook %s for %s: %s", request.Key, d.Job, a.Why)); err != nil {
		return unavailable(err)
	}
	a.Key = request.Key
	a.Why += "; the delivery is kept as a dead letter"
	return a
}

func (h *Handler) send(ctx context.Context, request run.TimerRequest) answer {
	if err := request.CheckForm(); err != nil {
		return refusal(http.StatusUnprocessableEntity, err.Error(), nil)
	}
	sent, err := h.o.Send(ctx, request)
	a := answer{Result: "accepted", Key: request.Key, Why: sent.Warning, status: http.StatusAccepted}
	switch {
	case errors.As(err, new(*change.InvalidError)), errors.As(err, new(*jobs.NotFoundError)):
		return refusal(http.StatusUnprocessableEntity, err.Error(), nil)
	case err != nil:
		return unavailable(err)
	case sent.Why != "": // the shard has written the letter
		a = refusal(http.StatusAccepted, sent.Why+"; the delivery is kept as a dead letter", nil)
		a.Key = request.Key
	case sent.Result == timer.Repeated:
		a.Result, a.Why = "repeated", "a delivery with this ID was already received, so this duplicate is ignored"
		if sent.Run != "" {
			a.Why += fmt.Sprintf("; if its run has failed: belfry dead requeue %s", sent.Run)
		}
	}
	return a
}

func unavailable(err error) answer {
	if errors.Is(err, change.ErrMoved) {
		return refusal(http.StatusServiceUnavailable, err.Error(), nil)
	}
	return refusal(http.StatusServiceUnavailable, "Kafka has not confirmed the delivery; send it again", err)
}
