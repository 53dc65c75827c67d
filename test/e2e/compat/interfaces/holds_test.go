package interfaces

// holds uses timed pauses, skips, mutes, drains and the deletion of output, which came in 011813e8.
func (s *session) holds() {
	s.do("apply -f holds.yaml")
	s.awaitOK("$SERVER/api/v1/jobs/holds%2Fyearly")
	for _, via := range []string{"", viaServer} {
		s.vars["RUN"] = s.do("run holds/yearly" + via)
		s.await("runs --job holds/yearly --state succeeded -n 1 -o json"+via, "$RUN")
		s.doAll(via, "logs $RUN --delete --yes -o json", "logs ffffffff --delete --yes",
			"skip holds/yearly -o json", "mute holds/yearly --for 1h -o json", "pause holds/yearly --for 1h -o json",
			"skip absent", "mute holds/yearly", "pause holds/yearly --until 2020-01-01")
		s.await("show holds/yearly -o json"+via, `"skip":"`, `"muted_until"`, `"paused_until"`)
		s.doAll(via, "resume holds/yearly", "mute holds/yearly --undo -o json", "skip holds/yearly --undo -o json",
			"drain absent")
	}
}
