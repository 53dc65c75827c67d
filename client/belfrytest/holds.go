package belfrytest

import (
	"net/http"
	"slices"

	"github.com/belfry-cron/belfry/client"
)

func (f *Fake) holdJob(r *http.Request) (any, *client.Error) {
	var hold client.Hold
	name, refusal := f.jobOf(r, &hold)
	switch {
	case refusal != nil:
		return nil, refusal
	case hold.Name == "":
		return nil, refuse(http.StatusUnprocessableEntity, "hold: needs a name")
	case hold.Until != nil:
		return nil, refuse(http.StatusUnprocessableEntity, "until: the fake does not end holds by itself. Call ReleaseJob")
	}
	f.jobs[name].holds = append(f.jobs[name].holds, hold.Name)
	return object{}, nil
}

func (f *Fake) releaseJob(r *http.Request) (any, *client.Error) {
	var hold client.Hold
	name, refusal := f.jobOf(r, &hold)
	if refusal != nil {
		return nil, refusal
	}
	j := f.jobs[name]
	j.holds = slices.DeleteFunc(j.holds, func(held string) bool { return held == hold.Name })
	for ; len(j.holds) == 0 && len(j.waiting) > 0; j.waiting = j.waiting[1:] {
		j.waiting[0]()
	}
	f.fireDue(name)
	return object{}, nil
}
