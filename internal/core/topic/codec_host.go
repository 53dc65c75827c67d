package topic

import (
	"strings"

	"github.com/belfry-cron/belfry/internal/core/host"
)

// EncodeHost returns the value of a host's record in the access topic. It refuses what DecodeHost would.
func EncodeHost(h host.Host) ([]byte, error) {
	h.V, h.MadeBy = Version, cut(h.MadeBy, maxWho)
	value, err := encode(h)
	if err == nil {
		_, err = DecodeHost(value)
	}
	return value, err
}

// DecodeHost reads a host's record.
func DecodeHost(value []byte) (host.Host, error) {
	var h host.Host
	if err := decode(value, &h, &h.V); err != nil {
		return host.Host{}, err
	}
	var b bounds
	b.checkHostHost(&h)
	for _, file := range append([]host.Host{h}, h.OldFiles...) {
		b.number("the number of addresses", int64(len(file.Addresses)), 1, host.MaxAddresses)
	}
	for _, old := range h.OldFiles {
		b.length("old_files of an old file", len(old.OldFiles), 0)
	}
	if err := within(&b, value, &h); err != nil {
		return host.Host{}, err
	}
	return h, nil
}

// EncodeListener returns the value of the record with host.ListenerKey.
func EncodeListener(l host.Listener) ([]byte, error) {
	l.V = Version
	return encode(l)
}

// EncodeReserved returns the value of the record with host.ReservedKey.
func EncodeReserved(r host.Reserved) ([]byte, error) {
	r.V = Version
	return encode(r)
}

// ApplyHost folds a record of the access topic into r. An unreadable record removes the host that it replaces.
func ApplyHost(r *host.Registry, key string, value []byte) {
	if key == host.ListenerKey {
		if r.Listener = new(host.Listener); decode(value, r.Listener, &r.Listener.V) != nil {
			r.Listener = nil
		}
	}
	if key == host.ReservedKey {
		r.Reserved = host.Reserved{} // decoding keeps the fields that a record omits
		if decode(value, &r.Reserved, &r.Reserved.V) != nil {
			r.Reserved = host.Reserved{}
		}
		return
	}
	name, ok := strings.CutPrefix(key, host.KeyPrefix)
	if !ok {
		return
	}
	if r.Hosts == nil {
		r.Hosts = map[string]host.Host{}
	}
	delete(r.Hosts, name)
	if h, err := DecodeHost(value); err == nil && h.Name == name {
		r.Hosts[name] = h
	}
}
