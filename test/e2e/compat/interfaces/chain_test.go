package interfaces

import "regexp"

// chain uses needs, outputs, parameters, messages, backups and the commands that came with them in f42e4ee.
func (s *session) chain() {
	s.do("topics create --topic loads", "topics plan --prefix planned. -o json", "graph -f chain.yaml -o json", "apply -f chain.yaml")
	for _, job := range []string{"extract", "load", "message"} {
		s.awaitOK("$SERVER/api/v1/jobs/chain%2F" + job)
	}
	s.do("run chain/message --follow")
	started := field[[]any](decode(s.t, []byte(s.do("run chain/extract --downstream --param region=us -o json"))))
	s.vars["FAILED"] = field[string](started[0], "run")
	for _, via := range []string{"", viaServer} {
		s.await("runs --job chain/extract --state dead -o json"+via, "$FAILED")
		s.await("runs --job chain/load --state waiting -o json"+via, `"failure"`)
	}
	s.do("mark-succeeded $FAILED --output rows=0")
	for _, via := range []string{"", viaServer} {
		s.await("runs --job chain/load --state succeeded -o json"+via, `"succeeded"`)
		s.await("show chain/load -o json"+via, `"succeeded"`)
		s.await("audit chain/extract -o json"+via, `"run.mark_succeeded"`)
		s.doAll(via, "graph chain/load -o json", "export chain/*", "status", "show absent", "run chain/extract --param region=absent",
			"backfill chain/extract --from 2020-01-01 --to 2021-01-01 --downstream --dry-run -o json",
			"pause --label team=chain --dry-run -o json", "pause chain/message --reason why -o json", "resume chain/message -o json")
	}
	env := s.do("logs $FAILED") + "\n" + s.do("logs chain/load")
	for _, m := range regexp.MustCompile(`(?m)^(BELFRY_(?:OUTPUT|PARAM_\w+|NEEDS_\w+))=(.*)$`).FindAllStringSubmatch(env, -1) {
		s.kinds["run-environment"].add(m[1], stringType(m[2]))
	}
	s.do("backup backup.tar.zst --listen $BROKER -o json", "restore backup.tar.zst --dir restored", "restore chain.yaml --dir refused")
}
