package job

import (
	"strings"

	"github.com/belfry-cron/belfry/internal/core/text/suggest"
)

// VariablePrefix is how the names of the variables begin that Belfry sets.
const VariablePrefix = "BELFRY_"

// OwnVariables returns the names of the variables that Belfry gives to a command, apart from the
// outputs of other jobs.
func (j *Job) OwnVariables() []string {
	names := []string{
		"BELFRY_JOB", "BELFRY_RUN_ID", "BELFRY_ATTEMPT", "BELFRY_DUE", "BELFRY_DUE_LOCAL", "BELFRY_DUE_DATE", "BELFRY_FENCE", "BELFRY_CLUSTER",
		"BELFRY_WORKER", "BELFRY_PREVIOUS_DUE", "BELFRY_PREVIOUS_DUE_DATE", "BELFRY_TRIGGER",
	}
	if j.Timers != nil {
		names = append(names, "BELFRY_TIMER_KEY")
	}
	if j.Lock != "" {
		names = append(names, "BELFRY_LOCK_FENCE")
	}
	for _, name := range j.Params.Names() {
		names = append(names, ParamVariable(name))
	}
	if len(j.Outputs) > 0 {
		names = append(names, "BELFRY_OUTPUT")
	}
	return names
}

// NearestVariable returns the one of variables that a misspelt one may mean, or "". Only those with
// the prefix count, and the prefix is no likeness.
func NearestVariable(prefix, variable string, variables []string) string {
	var ends []string
	for _, v := range variables {
		if end, ok := strings.CutPrefix(v, prefix); ok {
			ends = append(ends, end)
		}
	}
	if near := suggest.Nearest(strings.TrimPrefix(variable, prefix), ends); near != "" {
		return prefix + near
	}
	return ""
}

// SecretPrefix is how the names of a worker's variables begin that contain secrets.
const SecretPrefix = "BELFRY_SECRET_"

// SecretVariable returns the name of the worker's variable that may contain a secret.
func SecretVariable(name string) string {
	return SecretPrefix + strings.Map(func(r rune) rune {
		if strings.ContainsRune("/.-", r) {
			return '_'
		}
		return r
	}, strings.ToUpper(name))
}
