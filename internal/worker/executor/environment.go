package executor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ownPrefix is what the names of Belfry's own variables begin with; a job
// cannot set one.
const ownPrefix = "BELFRY_"

// Environment returns what the command sees: base, the job's own variables, its secrets,
// and Belfry's Variables. Of entries with the same name the last counts.
func (a *Attempt) Environment(base []string) ([]string, error) {
	var env []string
	for _, entry := range base {
		name, _, _ := strings.Cut(entry, "=")
		env = set(env, name, entry)
	}
	for _, variables := range []map[string]string{a.Env, a.SecretValues} {
		for _, name := range slices.Sorted(maps.Keys(variables)) {
			if name == "" || strings.Contains(name, "=") {
				return nil, fmt.Errorf("%q is not the name of an environment variable", name)
			}
			if !strings.HasPrefix(name, ownPrefix) {
				env = set(env, name, name+"="+variables[name])
			}
		}
	}
	for _, entry := range a.Variables() {
		name, _, _ := strings.Cut(entry, "=")
		env = set(env, name, entry)
	}
	for _, entry := range env {
		if strings.ContainsRune(entry, 0) {
			name, _, _ := strings.Cut(entry, "=")
			return nil, fmt.Errorf("environment variable %q contains a NUL byte", name)
		}
	}
	return env, nil
}

// set puts entry in the place of the one with the same name, or at the end.
func set(env []string, name, entry string) []string {
	prefix := name + "="
	for i, e := range env {
		if strings.HasPrefix(e, prefix) {
			env[i] = entry
			return env
		}
	}
	return append(env, entry)
}
