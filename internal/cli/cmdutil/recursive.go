package cmdutil

import "github.com/belfry-cron/belfry/internal/app/jobsource"

// RecursiveFlag is shared by the commands that read folders of job files.
type RecursiveFlag struct {
	Recursive bool `short:"R" env:"BELFRY_RECURSIVE" help:"Also read the job files in subfolders."`
}

// Depth returns how much of a folder is read.
func (f RecursiveFlag) Depth() jobsource.Depth { return jobsource.Depth(f.Recursive) }
