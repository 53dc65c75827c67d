package jobs

import (
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// ParseLabels reads a filter of labels from texts such as "team=web, tier=1". It returns
// nil if they are blank.
func ParseLabels(texts ...string) (map[string]string, error) {
	var pairs []string
	for _, text := range texts {
		if strings.TrimSpace(text) != "" {
			pairs = append(pairs, strings.Split(text, ",")...)
		}
	}
	return LabelsOf(pairs)
}

// LabelsOf reads a filter of labels from texts of the form key=value, one label each. It
// refuses two values for one key, which no job could match.
func LabelsOf(pairs []string) (labels map[string]string, err error) {
	for _, pair := range pairs {
		key, value, ok := strings.Cut(strings.TrimSpace(pair), "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("%.60q is not a label: write key=value", strings.TrimSpace(pair))
		}
		if earlier, twice := labels[key]; twice && earlier != value {
			return nil, fmt.Errorf("the label %.63s is both %.60q and %.60q, but a job must match all labels; use one value at a time", key, earlier, value)
		}
		if labels == nil {
			labels = map[string]string{}
		}
		if labels[key] = value; len(labels) > job.MaxLabels {
			return nil, fmt.Errorf("a filter can have at most %d labels", job.MaxLabels)
		}
	}
	return labels, nil
}
