package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// domain ends the names of brokers.
const domain = "belfry.test"

// nameServer tells members the addresses of brokers.
type nameServer struct {
	conn  net.PacketConn
	hosts map[string]netip.Addr

	wait   atomic.Int64 // before each answer, in nanoseconds
	broken atomic.Bool
	asked  atomic.Int64
}

// probed is the name that the observer asks for. That is no effect of an attack.
const probed = "observer." + domain + "."

// startNames starts the lab's name server, and writes a resolv.conf that names it.
func (l *lab) startNames() error {
	here := l.kafka.Here().Address
	conn, err := net.ListenPacket("udp", here+":53")
	if err != nil {
		return fmt.Errorf("starting the name server: %w", err)
	}
	l.names = &nameServer{conn: conn, hosts: map[string]netip.Addr{probed: netip.MustParseAddr(here)}}
	for i := range zones {
		name := fmt.Sprintf("broker-%d", i+1)
		l.names.hosts[name+"."+domain+"."] = netip.MustParseAddr(l.kafka.Host(name).Address)
	}
	go l.names.serve()
	return os.WriteFile(l.resolvConf(), []byte("nameserver "+here+"\n"), 0o644)
}

func (l *lab) resolvConf() string { return filepath.Join(l.dir, "resolv.conf") }

// serve answers until its connection is closed.
func (s *nameServer) serve() {
	packet := make([]byte, 1500)
	for {
		n, from, err := s.conn.ReadFrom(packet)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if m.Unpack(packet[:n]) != nil || len(m.Questions) != 1 {
			continue
		}
		if m.Questions[0].Name.String() != probed {
			s.asked.Add(1)
		}
		if answer, err := s.answer(m.ID, m.Questions[0]).Pack(); err == nil {
			time.AfterFunc(time.Duration(s.wait.Load()), func() { _, _ = s.conn.WriteTo(answer, from) })
		}
	}
}

func (s *nameServer) answer(id uint16, q dnsmessage.Question) *dnsmessage.Message {
	m := &dnsmessage.Message{
		Header:    dnsmessage.Header{ID: id, Response: true, Authoritative: true, RecursionAvailable: true},
		Questions: []dnsmessage.Question{q},
	}
	switch address, known := s.hosts[q.Name.String()]; {
	case s.broken.Load():
		m.RCode = dnsmessage.RCodeServerFailure
	case !known:
		m.RCode = dnsmessage.RCodeNameError
	case q.Type == dnsmessage.TypeA:
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: address.As4()},
		}}
	}
	return m
}

// stall has the name server answer so much later.
func stall(v *victim, settings []string) action {
	return v.lab.names.attack(duration(settings[0]), false)
}

// breakNames has it answer each question with a failure.
func breakNames(v *victim, _ []string) action { return v.lab.names.attack(0, true) }

// attack took effect if somebody asked meanwhile.
func (s *nameServer) attack(wait time.Duration, broken bool) action {
	set := func(wait time.Duration, broken bool) func(context.Context) error {
		return func(context.Context) error {
			s.wait.Store(int64(wait))
			s.broken.Store(broken)
			s.asked.Store(0)
			return nil
		}
	}
	return action{Do: set(wait, broken), Undo: set(0, false), Took: func(context.Context) bool { return s.asked.Load() > 0 }}
}
