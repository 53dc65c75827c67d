package member

// Finder collects the heartbeats of a few workers from the whole log. Unlike a View of all members, it
// does not forget those that have been dead for long.
type Finder struct{ views map[string]*View }

// NewFinder returns a Finder for the workers with these IDs.
func NewFinder(ids []string) Finder {
	f := Finder{views: map[string]*View{}}
	for _, id := range ids {
		f.views[id] = &View{searches: true}
	}
	return f
}

// Wants reports whether the heartbeats of a member matter.
func (f Finder) Wants(id string) bool { return f.views[id] != nil }

// Observe takes the next heartbeat of a lane.
func (f Finder) Observe(lane int32, b Heartbeat) {
	if f.Wants(b.ID) {
		f.views[b.ID].Observe(lane, b)
	}
}

// Workers returns an entry for each ID, which is nil if there was no heartbeat.
func (f Finder) Workers() Workers {
	workers := Workers{}
	for id, v := range f.views {
		workers[id] = nil
		if m, found := v.Find(id); found {
			workers[id] = &m
		}
	}
	return workers
}
