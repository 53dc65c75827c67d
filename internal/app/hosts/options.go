package hosts

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"

	"github.com/belfry-cron/belfry/internal/core/host"
)

// Options say how hosts reach a belfry up.
type Options struct {
	// Listen is the address of the listener for hosts. If it is empty, there is none.
	Listen string
	// Advertise are the addresses for join files, with or without a port. By default they follow from Listen.
	Advertise []string
}

// addresses returns the addresses that join files tell hosts to connect to, each with a port. They are those of
// --hosts-advertise, or else that of the listener. For a listener on all interfaces, they are the machine's name and IP
// addresses, of which a worker uses the first that answers.
func (o Options) addresses(bound netip.AddrPort, machine string) (all []string, err error) {
	names := o.Advertise
	if name, _, _ := net.SplitHostPort(o.Listen); len(names) == 0 && !bound.Addr().IsUnspecified() {
		names = []string{name}
	}
	if len(names) == 0 {
		own, err := net.InterfaceAddrs()
		if err != nil {
			return nil, fmt.Errorf("finding the addresses of this host: %s; set --hosts-advertise", err.Error())
		}
		names = []string{machine}
		for _, a := range own {
			if ip, ok := a.(*net.IPNet); ok && ip.IP.IsGlobalUnicast() && len(names) < host.MaxAddresses {
				names = append(names, ip.IP.String())
			}
		}
	}
	for _, name := range names {
		if _, _, err := net.SplitHostPort(name); err != nil {
			name = net.JoinHostPort(name, strconv.Itoa(int(bound.Port())))
		}
		all = append(all, name)
	}
	return all, nil
}
