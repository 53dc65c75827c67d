package importer

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

const day = 24 * time.Hour

// anacrontab reads anacron's table: a period in days, a delay in minutes, a
// name and a command. Anacron has no times of day; it starts what is due
// whenever the host is up. The jobs made here are due in the first hour in
// which anacron may start them, and are caught up for as long as their period.
func (r *reader) anacrontab(f File) {
	t := &anacrontab{table: newTable(r, f), hour: 7}
	t.base.User, t.base.WorkingDir = "root", "/"
	var joined strings.Builder
	for i, line := range lines(f.Data) {
		if joined.Len() == 0 {
			t.number = i + 1
		}
		line, continued := strings.CutSuffix(line, `\`)
		if joined.WriteString(line); !continued && !r.full() {
			t.line(joined.String())
			joined.Reset()
		}
	}
	t.line(joined.String())
}

type anacrontab struct {
	*table
	hour int // the first hour in which jobs may start
}

func (t *anacrontab) line(line string) {
	text := strings.TrimSpace(line)
	switch {
	case strings.HasPrefix(text, "#"):
		t.kept = append(t.kept, strings.TrimSpace(strings.TrimLeft(text, "#")))
		return
	case text == "":
	default:
		if name, value, ok := cutSetting(text); ok && name == "START_HOURS_RANGE" {
			t.hours(value)
		} else if ok {
			t.setting(name, value)
			t.base.WorkingDir, t.shell = "/", "/bin/sh" // HOME and SHELL do not change these
		} else {
			t.job(text)
		}
	}
	t.kept = nil
}

func (t *anacrontab) hours(value string) {
	first, _, _ := strings.Cut(value, "-")
	hour, err := strconv.Atoi(first)
	if err != nil || hour < 0 || hour > 23 {
		t.r.remark(t.at(), fmt.Sprintf("START_HOURS_RANGE=%s: not a range of hours.", value))
		return
	}
	t.hour = hour
	t.r.remark(t.at(), fmt.Sprintf("START_HOURS_RANGE=%s: jobs start in the first of these hours; anacron uses the others only for hosts that were off.", value))
}

func (t *anacrontab) job(line string) {
	period, rest := jobfile.CutWord(line)
	delay, rest := jobfile.CutWord(rest)
	id, command := jobfile.CutWord(rest)
	minutes, err := strconv.Atoi(delay)
	if command == "" || err != nil || minutes < 0 || minutes > 24*60 {
		t.unreadable(line)
		return
	}
	j := t.next(command)
	expression, window, remark := t.expression(period, minutes)
	if expression == "" {
		t.r.remark(t.at(), "Left out: "+line, "  "+remark)
		return
	}
	t.remarks = []string{"Anacron counts the period from the last run, and never starts a job that still runs, like overlap: skip."}
	if remark != "" {
		t.remarks = append(t.remarks, remark)
	}
	j.Schedule, j.Overlap = expression, job.OverlapSkip
	j.CatchUp = job.CatchUp{Policy: job.CatchUpLast, Window: window}
	j.Command = []string{t.shell, "-c", command}
	if t.starts(j, command) {
		return
	}
	j.Name = "anacron/" + word(id)
	if word(id) == "" {
		j.Name = "anacron/" + program(command)
	}
	t.r.add(Entry{From: t.at(), Job: &j, Kept: people(t.kept), Remarks: t.remarks}, line)
}

// expression returns a schedule for a period and a delay after the first hour.
// window is how long a missed due time should be caught up.
func (t *anacrontab) expression(period string, minutes int) (expression string, window time.Duration, remark string) {
	clock := fmt.Sprintf("%d %d", minutes%60, (t.hour+minutes/60)%24)
	switch period {
	case "1", "@daily":
		return clock + " * * *", day, ""
	case "7", "@weekly":
		return clock + " * * 0", 7 * day, ""
	case "@monthly":
		return clock + " 1 * *", 31 * day, ""
	case "@yearly", "@annually":
		return clock + " 1 1 *", 366 * day, ""
	}
	days, err := strconv.Atoi(period)
	if err != nil || days < 1 || days > 366 {
		return "", 0, fmt.Sprintf("%q is not a period of 1 to 366 days", period)
	}
	remark = fmt.Sprintf("Every %d days, counted from 1970-01-01 00:00 UTC, so the time of day cannot be chosen.", days)
	return fmt.Sprintf("@every %dh", days*24), time.Duration(days) * day, remark
}
