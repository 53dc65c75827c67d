package jobs

import (
	"context"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/core/job"
)

// shownWorkers is how many workers show names. Its JSON has all.
const shownWorkers = 20

// workersOf returns the live workers that can run a job.
func workersOf(ctx context.Context, from admin.Reader, j *job.Job) ([]string, error) {
	roster, err := from.Members(ctx, members.Filter{})
	if err != nil {
		return nil, err
	}
	return members.WorkersOf(j, roster.Members), nil
}

func workersText(names []string, cluster string) string {
	if len(names) == 0 {
		return "no worker of cluster " + cluster + " can run this job at present; \"belfry doctor\" shows why"
	}
	text := strings.Join(names[:min(len(names), shownWorkers)], ", ")
	if len(names) > shownWorkers {
		text += fmt.Sprintf(" and %d more", len(names)-shownWorkers)
	}
	return text
}
