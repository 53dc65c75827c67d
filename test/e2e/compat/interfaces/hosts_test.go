package interfaces

import "regexp"

// hosts uses hosts, each, locks, timers and repairs, which came in 1ed7b45.
func (s *session) hosts() {
	s.do("host add web1 --cluster joined", "host add web1 --cluster joined", "host renew web1", "host list -o json",
		"host remove web1", "host remove absent", "worker --join hosts.yaml", "apply -f hosts.yaml")
	for _, job := range []string{"each", "timer", "first", "second"} {
		s.awaitOK("$SERVER/api/v1/jobs/hosts%2F" + job)
	}
	env := s.do("run hosts/each --follow")
	s.do("timer set hosts/timer fired --at now --param reason=late")
	s.vars["CHAIN"] = field[string](field[[]any](decode(s.t, []byte(s.do("run hosts/first --downstream -o json"))))[0], "chain")
	s.do("chain $CHAIN --follow")
	for _, via := range []string{"", viaServer} {
		s.await("runs --job hosts/each --state succeeded -o json"+via, `"host_results"`)
		s.await("runs --job hosts/timer --state succeeded -o json"+via, `"timer_key"`)
		s.doAll(via, "timer set hosts/timer later --in 1h -o json", "timer list hosts/timer -o json", "timer cancel hosts/timer later -o json",
			"timer show hosts/timer fired -o json", "timer cancel hosts/timer fired", "timer show hosts/timer absent",
			"timer set hosts/each key --in 1h", "run hosts/each --at tomorrow -o json",
			"chain $CHAIN -o json", "chain 00000000", "repair hosts/first --dry-run -o json", "repair absent", "dismiss hosts/second")
	}
	env += "\n" + s.do("logs hosts/timer")
	for _, m := range regexp.MustCompile(`(?m)\b(BELFRY_(?:TIMER_KEY|LOCK_FENCE))=(.*)$`).FindAllStringSubmatch(env, -1) {
		s.kinds["run-environment"].add(m[1], stringType(m[2]))
	}
}
