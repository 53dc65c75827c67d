package exporter

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// Removable is a prometheus.Registerer whose metrics can be removed together. It is for something that can end before
// its process, such as an executor that fails to open and is tried again.
type Removable struct {
	reg prometheus.Registerer

	mu         sync.Mutex
	collectors []prometheus.Collector
}

// NewRemovable returns a Registerer that passes collectors on to reg, and remembers them.
func NewRemovable(reg prometheus.Registerer) *Removable { return &Removable{reg: reg} }

// MustRegister registers collectors, and remembers them for Remove. It implements prometheus.Registerer.
func (r *Removable) MustRegister(all ...prometheus.Collector) {
	r.reg.MustRegister(all...)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.collectors = append(r.collectors, all...)
}

// Remove unregisters all that MustRegister has registered. The metrics then vanish from scrapes, and their names can be
// registered again.
func (r *Removable) Remove() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.collectors {
		r.Unregister(c)
	}
}

// Register passes a collector on without remembering it. It implements prometheus.Registerer.
func (r *Removable) Register(c prometheus.Collector) error { return r.reg.Register(c) }

// Unregister removes one collector from the registry. It implements prometheus.Registerer.
func (r *Removable) Unregister(c prometheus.Collector) bool { return r.reg.Unregister(c) }
