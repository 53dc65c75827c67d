package admin

import (
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// ParseLabels reads a filter of labels from texts such as "team=web, tier=1". It returns
// nil if they are blank.
func ParseLabels(texts ...string) (map[string]string, error) {
	var labels map[string]string
	for _, text := range texts {
		if strings.TrimSpace(text) == "" {
			continue
		}
		for one := range strings.SplitSeq(text, ",") {
			key, value, ok := strings.Cut(strings.TrimSpace(one), "=")
			if !ok || key == "" {
				return nil, fmt.Errorf("a label is written key=value; %.60q is not", strings.TrimSpace(one))
			}
			if labels == nil {
				labels = map[string]string{}
			}
			if labels[key] = value; len(labels) > job.MaxLabels {
				return nil, fmt.Errorf("a filter can have at most %d labels", job.MaxLabels)
			}
		}
	}
	return labels, nil
}
