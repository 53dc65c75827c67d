package job

import "fmt"

// CheckWorkerLabel returns what is wrong with a label of a worker or an entry of runs_on, or nil.
func CheckWorkerLabel(key, value string) error {
	if !OnlyAlphanumeric(key, "._-/") || len(key) > MaxLabel || !OnlyAlphanumeric(value, "._-/:") || len(value) > MaxLabel {
		return fmt.Errorf("the key and the value of a worker's label must each be 1 to %d letters, digits or . _ - /, without spaces", MaxLabel)
	}
	return nil
}

func (c *Checker) runsOn(labels map[string]string) {
	for _, key := range SortedKeys(labels) {
		if err := CheckWorkerLabel(key, labels[key]); err != nil {
			c.fail("runs_on."+key, err.Error(), "as in runs_on: {disk: ssd}")
		}
	}
}

// MissingLabels returns the entries of RunsOn that a worker with these labels lacks, sorted, as
// key=value. It returns nil if the worker matches.
func (a *Action) MissingLabels(labels map[string]string) (missing []string) {
	for _, key := range SortedKeys(a.RunsOn) {
		if value, has := labels[key]; !has || value != a.RunsOn[key] {
			missing = append(missing, key+"="+a.RunsOn[key])
		}
	}
	return missing
}
