package interfaces

// deployments pauses and resumes a job as a deployment does, with the flags that came in 144f89ca.
func (s *session) deployments() {
	for _, via := range []string{"", viaServer} {
		s.doAll(via, "pause holds/yearly --reason deployment --wait-for-runs -o json")
		s.await("show holds/yearly -o json"+via, `"paused":true`, `"deployment"`)
		s.doAll(via, "resume holds/yearly --reason other -o json", "resume holds/yearly --reason deployment -o json")
	}
}
