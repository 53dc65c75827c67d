package job

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/time/dates"
	"github.com/belfry-cron/belfry/test/harness/garble"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// naive decides whether a rule contains a day by looking at each day
// separately. It follows the text of RFC 5545 for FREQ, INTERVAL and the BY
// parts, and does not use the library that rule uses.
type naive struct {
	freq                                string
	interval                            int
	wkst                                int // 0 is Monday
	months, monthDays, yearDays, setpos []int
	easter                              []int
	weekdays                            []naiveWeekday
	from, until                         dates.Day
}

type naiveWeekday struct{ n, weekday int }

func newNaive(t require.TestingT, text string, from dates.Day) *naive {
	n := &naive{interval: 1, from: from, until: dates.DayOf(9999, 12, 31)}
	numbers := func(value string) (all []int) {
		for item := range strings.SplitSeq(value, ",") {
			v, err := strconv.Atoi(item)
			require.NoError(t, err)
			all = append(all, v)
		}
		return all
	}
	names := "MOTUWETHFRSASU"
	for part := range strings.SplitSeq(text, ";") {
		name, value, _ := strings.Cut(part, "=")
		switch name {
		case "FREQ":
			n.freq = value
		case "INTERVAL":
			n.interval = numbers(value)[0]
		case "WKST":
			n.wkst = strings.Index(names, value) / 2
		case "UNTIL":
			at, err := time.Parse("20060102", value[:8])
			require.NoError(t, err)
			n.until = dates.DayOf(at.Date())
		case "BYMONTH":
			n.months = numbers(value)
		case "BYMONTHDAY":
			n.monthDays = numbers(value)
		case "BYYEARDAY":
			n.yearDays = numbers(value)
		case "BYSETPOS":
			n.setpos = numbers(value)
		case "BYEASTER":
			n.easter = numbers(value)
		case "BYDAY":
			for item := range strings.SplitSeq(value, ",") {
				w := naiveWeekday{weekday: strings.Index(names, item[len(item)-2:]) / 2}
				if place := item[:len(item)-2]; place != "" {
					w.n = numbers(place)[0]
				}
				n.weekdays = append(n.weekdays, w)
			}
		default:
			require.Fail(t, "unknown part", part)
		}
	}
	first := from.Time()
	if len(n.monthDays)+len(n.yearDays)+len(n.weekdays)+len(n.easter) == 0 {
		switch n.freq {
		case "YEARLY":
			n.monthDays = []int{first.Day()}
			if n.months == nil {
				n.months = []int{int(first.Month())}
			}
		case "MONTHLY":
			n.monthDays = []int{first.Day()}
		case "WEEKLY":
			n.weekdays = []naiveWeekday{{weekday: monday(first)}}
		}
	}
	return n
}

// monday returns the day of the week, where Monday is 0.
func monday(at time.Time) int { return (int(at.Weekday()) + 6) % 7 }

func (n *naive) has(d dates.Day) bool {
	if d < n.from || d > n.until || !n.inInterval(d) || !n.matches(d) {
		return false
	}
	if len(n.setpos) == 0 {
		return true
	}
	first, last := n.period(d)
	var all []dates.Day
	for at := first; at <= last; at++ {
		if n.matches(at) {
			all = append(all, at)
		}
	}
	return slices.ContainsFunc(n.setpos, func(p int) bool {
		if p < 0 {
			p += len(all) + 1
		}
		return p >= 1 && p <= len(all) && all[p-1] == d
	})
}

// period returns the day, week, month or year that contains d.
func (n *naive) period(d dates.Day) (first, last dates.Day) {
	at := d.Time()
	switch n.freq {
	case "WEEKLY":
		first = d - dates.Day((monday(at)-n.wkst+7)%7)
		return first, first + 6
	case "MONTHLY":
		return dates.DayOf(at.Year(), at.Month(), 1), dates.DayOf(at.Year(), at.Month()+1, 0)
	case "YEARLY":
		return dates.DayOf(at.Year(), 1, 1), dates.DayOf(at.Year(), 12, 31)
	}
	return d, d
}

func (n *naive) inInterval(d dates.Day) bool {
	a, _ := n.period(n.from)
	b, _ := n.period(d)
	between := 0
	switch n.freq {
	case "DAILY":
		between = int(b - a)
	case "WEEKLY":
		between = int(b-a) / 7
	case "MONTHLY":
		between = (b.Time().Year()-a.Time().Year())*12 + int(b.Time().Month()) - int(a.Time().Month())
	case "YEARLY":
		between = b.Time().Year() - a.Time().Year()
	}
	return between%n.interval == 0
}

func (n *naive) matches(d dates.Day) bool {
	at := d.Time()
	yearLast := dates.DayOf(at.Year(), 12, 31).Time().YearDay()
	monthLast := dates.DayOf(at.Year(), at.Month()+1, 0).Time().Day()
	either := func(all []int, v, last int) bool {
		return len(all) == 0 || slices.Contains(all, v) || slices.Contains(all, v-last-1)
	}
	return either(n.months, int(at.Month()), 100) &&
		either(n.monthDays, at.Day(), monthLast) &&
		either(n.yearDays, at.YearDay(), yearLast) &&
		(len(n.easter) == 0 || slices.Contains(n.easter, at.YearDay()-easterOf(at.Year()))) &&
		(len(n.weekdays) == 0 || slices.ContainsFunc(n.weekdays, func(w naiveWeekday) bool {
			if w.weekday != monday(at) {
				return false
			}
			within, last := at.YearDay(), yearLast
			if n.freq == "MONTHLY" || len(n.months) > 0 {
				within, last = at.Day(), monthLast
			}
			return w.n == 0 || w.n == (within-1)/7+1 || w.n == -((last-within)/7+1)
		}))
}

// easterOf returns the day of the year of Easter Sunday, using the algorithm
// published by Butcher.
func easterOf(year int) int {
	a, b, c := year%19, year/100, year%100
	d, e := b/4, b%4
	g := (8*b + 13) / 25
	h := (19*a + b - d - g + 15) % 30
	i, k := c/4, c%4
	l := (32 + 2*e + 2*i - h - k) % 7
	m := (a + 11*h + 22*l) / 451
	month := (h + l - 7*m + 114) / 31
	dom := (h+l-7*m+114)%31 + 1
	return dates.DayOf(year, time.Month(month), dom).Time().YearDay()
}

// drawRule returns a random rule that ParseRule accepts.
func drawRule(t *rapid.T) string {
	freq := rapid.SampledFrom([]string{"DAILY", "WEEKLY", "MONTHLY", "YEARLY"}).Draw(t, "freq")
	parts := []string{"FREQ=" + freq}
	maybe := func(label, part string, g func() string) {
		if rapid.IntRange(0, 2).Draw(t, label) == 0 {
			parts = append(parts, part+"="+g())
		}
	}
	list := func(low, high int, signed bool) func() string {
		return func() string {
			all := rapid.SliceOfN(rapid.IntRange(low, high), 1, 4).Draw(t, "list")
			var words []string
			for _, v := range all {
				if signed && rapid.Bool().Draw(t, "negative") {
					v = -v
				}
				words = append(words, strconv.Itoa(v))
			}
			return strings.Join(words, ",")
		}
	}
	maybe("interval", "INTERVAL", list(1, 40, false))
	parts[len(parts)-1], _, _ = strings.Cut(parts[len(parts)-1], ",")
	maybe("wkst", "WKST", func() string { return rapid.SampledFrom([]string{"MO", "SU", "SA", "WE"}).Draw(t, "day") })
	maybe("until", "UNTIL", func() string {
		return fmt.Sprintf("20%02d%02d15", rapid.IntRange(20, 60).Draw(t, "year"), rapid.IntRange(1, 12).Draw(t, "month"))
	})
	maybe("months", "BYMONTH", list(1, 12, false))
	picked := false
	if freq != "WEEKLY" {
		maybe("month days", "BYMONTHDAY", func() string { picked = true; return list(1, 31, true)() })
	}
	maybe("weekdays", "BYDAY", func() string {
		picked = true
		places := 0
		if (freq == "MONTHLY" || freq == "YEARLY") && rapid.Bool().Draw(t, "places") {
			places = 5
		}
		var words []string
		for _, name := range rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"MO", "TU", "WE", "TH", "FR", "SA", "SU"}), 1, 4, rapid.ID).Draw(t, "days") {
			if places > 0 {
				name = strconv.Itoa(rapid.IntRange(1, places).Draw(t, "n")*rapid.SampledFrom([]int{1, -1}).Draw(t, "sign")) + name
			}
			words = append(words, name)
		}
		return strings.Join(words, ",")
	})
	if freq == "YEARLY" {
		maybe("year days", "BYYEARDAY", func() string { picked = true; return list(1, 366, true)() })
		if !picked {
			maybe("easter", "BYEASTER", func() string { picked = true; return list(0, 80, true)() })
		}
	}
	if picked {
		maybe("positions", "BYSETPOS", list(1, 6, true))
	}
	return strings.Join(parts, ";")
}

// TestRulesAgreeWithADayByDayReading compares rule with naive, whichever year
// is asked for first.
func TestRulesAgreeWithADayByDayReading(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := drawRule(t)
		from := dates.DayOf(2020, 1, 1) + dates.Day(rapid.IntRange(0, 3000).Draw(t, "from"))
		length := rapid.IntRange(1, 40).Draw(t, "length")
		made, err := Rule{RRule: text, From: from.String(), Length: length}.compile()
		if err != nil && strings.Contains(err.Error(), "UNTIL is before the rule's first day") {
			t.Skip("an empty rule")
		}
		require.NoError(t, err, text)
		oracle := newNaive(t, text, from)
		c := &calendar{rules: []*dates.Rule{made}}
		start := from + dates.Day(rapid.IntRange(-400, 12000).Draw(t, "start"))
		covered := start - 1 // the last day of the previous recurrence
		for d := start - dates.Day(length) + 1; d < start+400; d++ {
			if oracle.has(d) {
				covered = d + dates.Day(length) - 1
			}
			if d >= start {
				require.Equal(t, d <= covered, c.has(d), "%s from %s, %d days: %s", text, from, length, d)
			}
		}
	})
}

// TestMutatedRules changes ten thousand rules at random. Each must be refused
// with a position, or contain the days that naive finds.
func TestMutatedRules(t *testing.T) {
	repo.Slow(t, "it expands 10,000 rules")
	seeds := []string{
		"FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR", "FREQ=YEARLY;BYMONTH=12;BYMONTHDAY=25", "FREQ=MONTHLY;BYDAY=-1FR",
		"FREQ=MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-1", "FREQ=DAILY;INTERVAL=3;UNTIL=20301231", "FREQ=YEARLY;BYYEARDAY=100,-1",
		"FREQ=WEEKLY;INTERVAL=2;WKST=SU;BYDAY=SA", "FREQ=YEARLY;BYEASTER=-2,39", "FREQ=YEARLY;BYDAY=20MO",
	}
	from := dates.DayOf(2026, 1, 2)
	good := 0
	for i := range 10_000 {
		text := garble.Text(seeds[i%len(seeds)], uint64(i))
		made, wrong := dates.ParseRule(text, from, true)
		if wrong != nil {
			require.NotEmpty(t, wrong.Message, text)
			require.True(t, wrong.Offset >= 0 && wrong.Offset+wrong.Length <= len(text), "%q: %+v", text, wrong)
			continue
		}
		if made.Count > 0 {
			require.LessOrEqual(t, len(made.Counted()), made.Count)
			continue
		}
		good++
		oracle := newNaive(t, made.Text, from)
		var marks dates.YearDays
		made.Mark(2027, &marks)
		for n := range dates.Day(365) {
			require.Equal(t, oracle.has(dates.DayOf(2027, 1, 1)+n), marks[n/64]>>(n%64)&1 != 0, "%s %s", text, dates.DayOf(2027, 1, 1)+n)
		}
	}
	require.Greater(t, good, 500, "too few mutants are rules")
}

func TestDays(t *testing.T) {
	joined, err := dates.ReadDays("2026-12-31 2026-01-01 2026-12-24..2026-12-26 2026-12-27 2026-01-01..2026-01-02")
	require.NoError(t, err)
	require.Equal(t, "2026-01-01..2026-01-02 2026-12-24..2026-12-27 2026-12-31", dates.FormatDays(joined))
	rapid.Check(t, func(t *rapid.T) {
		var all []dates.Range
		for range rapid.IntRange(0, 8).Draw(t, "ranges") {
			first := dates.Day(rapid.IntRange(20000, 20060).Draw(t, "first"))
			all = append(all, dates.Range{First: first, Last: first + dates.Day(rapid.IntRange(0, 9).Draw(t, "length"))})
		}
		again, err := dates.ReadDays(dates.FormatDays(dates.Join(slices.Clone(all))))
		require.NoError(t, err)
		for d := dates.Day(19995); d < 20080; d++ {
			want := slices.ContainsFunc(all, func(s dates.Range) bool { return s.First <= d && d <= s.Last })
			require.Equal(t, want, dates.Covers(again, d), d)
		}
	})
}

// TestWindowsOverTheYear compares weekly windows with a check of every minute,
// including a clock change and the end of the week.
func TestWindowsOverTheYear(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	for text, want := range map[string]func(weekday time.Weekday, minute int) bool{
		"sat,sun 02:00..04:00": func(d time.Weekday, m int) bool { return (d == 6 || d == 0) && m >= 120 && m < 240 },
		"fri 18:00..mon 06:00": func(d time.Weekday, m int) bool {
			return d == 5 && m >= 1080 || d == 6 || d == 0 || d == 1 && m < 360
		},
		"fri-mon 22:00..06:00": func(d time.Weekday, m int) bool {
			return m >= 1320 && (d >= 5 || d <= 1) || m < 360 && (d == 6 || d <= 2)
		},
		"Daily 00:00..24:00":   func(time.Weekday, int) bool { return true },
		"mon 06:00..mon 05:00": func(d time.Weekday, m int) bool { return d != 1 || m < 300 || m >= 360 },
		"tue 00:00 .. 24:00":   func(d time.Weekday, _ int) bool { return d == 2 },
	} {
		week, message, _ := parseWeekly(text)
		require.Empty(t, message)
		w := window{week: week, zone: berlin}
		for at := time.Date(2026, 10, 19, 0, 0, 0, 0, time.UTC); at.Before(time.Date(2026, 11, 4, 0, 0, 0, 0, time.UTC)); at = at.Add(time.Minute) {
			local := at.In(berlin)
			require.Equal(t, want(local.Weekday(), local.Hour()*60+local.Minute()), w.left(at) > 0, "%s at %s", text, local)
		}
	}
}

// TestNextPassesOverExclusions compares Next with a look at each due time, across
// changes of the clock.
func TestNextPassesOverExclusions(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	rapid.Check(t, func(rt *rapid.T) {
		j := Default()
		j.Name, j.Timezone = "job", "Europe/Berlin"
		j.Schedule = rapid.SampledFrom([]string{"* * * * *", "*/17 * * * *", "30 2 * * *", "0 3 * * *", "@every 7m"}).Draw(rt, "schedule")
		for _, weekly := range rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"daily 23:30..02:30", "sat 02:15..sun 03:00", "mon,sun 00:00..24:00"}), 0, 3, rapid.ID).Draw(rt, "weekly") {
			j.Blackouts = append(j.Blackouts, Blackout{Name: "weekly", Weekly: weekly})
		}
		if rapid.Bool().Draw(rt, "instants") {
			from := time.Date(2026, 10, 24, 0, 0, 0, 0, time.UTC)
			j.Blackouts = append(j.Blackouts, Blackout{Name: "instants", From: from, To: from.Add(time.Duration(rapid.IntRange(1, 72).Draw(rt, "hours")) * time.Hour)})
		}
		for _, days := range rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"2026-10-25", "2026-10-23..2026-10-24", "2026-03-29"}), 0, 2, rapid.ID).Draw(rt, "except_on") {
			j.ExceptOn = append(j.ExceptOn, Calendar{Name: days, Days: days})
		}
		s, err := j.Compile()
		require.NoError(rt, err)
		x, err := new(Calendars).Exclusions(&j, s.Location())
		require.NoError(rt, err)

		day := rapid.SampledFrom([]time.Time{time.Date(2026, 3, 28, 0, 0, 0, 0, berlin), time.Date(2026, 10, 23, 0, 0, 0, 0, berlin)}).Draw(rt, "day")
		after := day.Add(time.Duration(rapid.IntRange(0, 3*24*60).Draw(rt, "minute")) * time.Minute)
		want, _ := s.Next(after)
		for x.Reason(want) != "" {
			want, _ = s.Next(want)
		}
		due, _, ok := x.Next(s, after)
		require.True(rt, ok)
		require.Equal(rt, want.UTC(), due.UTC())
	})
}

// TestCalendarsAreShared checks that jobs with equal calendars share their text
// and their compiled form.
func TestCalendarsAreShared(t *testing.T) {
	var calendars Calendars
	var jobs [2]Job
	var asked [2]*Exclusions
	for i := range jobs {
		jobs[i] = goodJob()
		jobs[i].ExceptOn = []Calendar{{Name: "days", Days: strings.Clone("2026-12-25")}}
		var err error
		asked[i], err = calendars.Exclusions(&jobs[i], time.UTC)
		require.NoError(t, err)
	}
	require.Same(t, asked[0].except[0].calendar, asked[1].except[0].calendar)

	plain := goodJob()
	none, err := calendars.Exclusions(&plain, time.UTC)
	require.NoError(t, err)
	require.Nil(t, none)

	for i := range 2 * maxKnown {
		j := goodJob()
		j.OnlyOn = []Calendar{{Name: fmt.Sprint("c", i), Days: "2026-12-25"}}
		_, err := calendars.Exclusions(&j, time.UTC)
		require.NoError(t, err)
		require.LessOrEqual(t, len(calendars.known), maxKnown)
	}
}

// TestRecordsWithBadCalendars checks that records are validated as strictly as
// files.
func TestRecordsWithBadCalendars(t *testing.T) {
	for _, c := range []struct {
		change func(j *Job)
		want   string
	}{
		{func(j *Job) { j.OnlyOn = []Calendar{{Name: "a", Days: "2026-13-01"}} }, "only_on[0]: reading the days of calendar a: there is no day 2026-13-01"},
		{func(j *Job) {
			j.OnlyOn = []Calendar{{Name: "a", Rules: []Rule{{RRule: "FREQ=DAILY;COUNT=3", From: "2026-01-01"}}}}
		}, "COUNT"},
		{func(j *Job) { j.OnlyOn = []Calendar{{Name: "a", Rules: []Rule{{RRule: "FREQ=WEEKLY"}}}} }, "does not say which day"},
		{func(j *Job) { j.ExceptOn = []Calendar{{Name: "a", Rules: []Rule{{RRule: "FREQ=DAILY", Length: 900}}}} }, "900 days"},
		{func(j *Job) {
			j.ExceptOn = []Calendar{{Name: "a", Rules: []Rule{{RRule: "FREQ=DAILY", From: "today"}}}}
		}, `"today" is not a valid date`},
		{func(j *Job) { j.ExceptOn = []Calendar{{Name: "a", Rules: []Rule{{RRule: "FREQ=DAILY", Except: "x"}}}} }, `"x" is not a valid date`},
		{func(j *Job) { j.ExceptOn = make([]Calendar, maxCalendars+1) }, "names 17 calendars"},
		{func(j *Job) { j.ExceptOn = []Calendar{{Days: "2026-01-01"}} }, "except_on[0]: is missing"},
		{func(j *Job) { j.Blackouts = []Blackout{{Name: "a", Weekly: "never"}} }, "blackouts[0].weekly"},
		{func(j *Job) { j.Blackouts = make([]Blackout, MaxBlackouts+1) }, "has 65 windows"},
	} {
		j := goodJob()
		c.change(&j)
		require.Contains(t, strings.Join(texts(j.Validate()), "\n"), c.want)
	}
}
