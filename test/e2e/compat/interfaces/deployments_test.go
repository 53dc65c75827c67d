package interfaces

// deployments pauses and resumes a job as a deployment does, with the flags that came in 144f89ca.
func (s *session) deployments() {
	for _, via := range []string{"", viaServer} {
		s.doAll(via, "pause holds/yearly --reason deployment --wait-for-runs -o json")
		s.await("show holds/yearly -o json"+via, `"paused":true`, `"deployment"`)
		s.doAll(via, "resume holds/yearly --reason other -o json", "resume holds/yearly --reason deployment -o json")
	}
}

// namedHolds uses pause --hold, clock accept and the old join files of a host, which came in 6b867fc8.
func (s *session) namedHolds() {
	for _, via := range []string{"", viaServer} {
		s.doAll(via, "pause holds/yearly --hold deploy --wait-for-runs -o json", "pause absent --hold deploy", "pause holds/yearly --hold a/b?")
		s.await("show holds/yearly -o json"+via, `"deploy"`)
		s.doAll(via, "resume holds/yearly --hold other -o json", "resume holds/yearly --hold deploy -o json", "clock accept absent")
	}
	s.do("host add web2 --cluster joined", "host add web2 --cluster joined --replace --grace 1h", "host list -o json --log-level error", "host revoke-old web2")
}
