package interfaces

// reports uses the report, dry runs, try and the rotation of tokens, which came in 9735c4ed.
func (s *session) reports() {
	s.doAll(viaServer, "report holds/yearly -o json", "report holds/yearly --by cluster -o json", "report --month never")
	s.do("try holds/yearly -f holds.yaml", "try holds/yearly -f holds.yaml --dry-run", "try absent -f holds.yaml")
	for _, via := range []string{"", viaServer} {
		s.doAll(via, "pause holds/yearly --dry-run -o json", "run holds/yearly --dry-run -o json", "pause absent --dry-run")
	}
	s.do("token create rotated --role viewer", "token rotate rotated -o json", "token rotate absent")
}
