package importer

import (
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

// noRetryCodes returns the exit codes after which the podFailurePolicy of a Job forbids a repeat. It returns
// false if the policy also forbids one for something else: a condition, a signal, or one container among several.
func noRetryCodes(template *yamlfile.Node) (codes []int, exact bool) {
	rules, pod := template.Get("podFailurePolicy", "rules").List(), template.Get("template", "spec")
	if !slices.ContainsFunc(rules, forbidsRepeat) {
		return nil, true
	}
	several := len(pod.Get("containers").List())+len(pod.Get("initContainers").List()) > 1
	for _, rule := range rules {
		if forbidsRepeat(rule) && len(rule.Get("onExitCodes", "values").List()) == 0 || several && rule.Get("onExitCodes", "containerName").String() != "" {
			return nil, false
		}
	}
	for code := 1; code <= job.MaxExitCode; code++ {
		first := slices.IndexFunc(rules, func(rule *yamlfile.Node) bool { return matchesCode(rule, code) })
		if first >= 0 && forbidsRepeat(rules[first]) {
			codes = append(codes, code)
		}
	}
	if slices.ContainsFunc(codes, job.IsSignalCode) {
		return nil, false
	}
	return codes, true
}

func forbidsRepeat(rule *yamlfile.Node) bool {
	action := rule.Get("action").String()
	return action == "FailJob" || action == "FailIndex"
}

func matchesCode(rule *yamlfile.Node, code int) bool {
	listed := slices.ContainsFunc(rule.Get("onExitCodes", "values").List(), func(value *yamlfile.Node) bool {
		n, _ := integer(value.String())
		return n == int64(code)
	})
	return listed != (rule.Get("onExitCodes", "operator").String() == "NotIn")
}

// successCodes returns the numbers in the service's SuccessExitStatus, sorted.
func (s *service) successCodes() (codes []int) {
	for word := range strings.FieldsSeq(strings.Join(s.all("SuccessExitStatus"), " ")) {
		if code := natural(word); code > 0 && code <= job.MaxExitCode {
			codes = append(codes, code)
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}
