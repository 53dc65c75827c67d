package schedule

import (
	"fmt"
	"strings"
	"time"
)

// Describe returns the schedule in words, such as "at 02:30 on Monday to
// Friday" or "every 5 minutes". Times are those of the schedule's time zone.
func (s *Schedule) Describe() string {
	switch s.kind {
	case kindList:
		return strings.Join(s.entryTexts((*Schedule).Describe), ", and ")
	case kindEvery:
		return "every " + intervalWords(s.interval)
	case kindAt:
		return "once, at " + time.Unix(s.at, 0).In(s.loc).Format(time.RFC3339)
	case kindFields:
	}
	clock, days := s.spec.clockWords(), s.spec.dayWords()
	if len(days) == 0 && strings.HasPrefix(clock, "at ") {
		return "every day " + clock
	}
	return strings.Join(append([]string{clock}, days...), " ")
}

// intervalWords writes a number of seconds, such as "minute" or "1 hour 30 minutes".
func intervalWords(seconds int64) string {
	var parts []string
	for _, unit := range []struct {
		seconds int64
		name    string
	}{{86400, "day"}, {3600, "hour"}, {60, "minute"}, {1, "second"}} {
		n := seconds / unit.seconds
		seconds %= unit.seconds
		switch {
		case n == 1 && seconds == 0 && len(parts) == 0:
			return unit.name
		case n == 1:
			parts = append(parts, "1 "+unit.name)
		case n > 1:
			parts = append(parts, fmt.Sprintf("%d %ss", n, unit.name))
		}
	}
	return strings.Join(parts, " ")
}

// listedTimes is how many times of a day are listed rather than described.
const listedTimes = 4

// clockWords describes the time of day.
func (s *spec) clockWords() string {
	second, oneSecond := singleValue(s.sec)
	hours, minutes := members(uint64(s.hour)), members(s.min)
	if few := len(hours)*len(minutes) <= listedTimes; few && oneSecond {
		return "at " + timesOf(hours, minutes, second)
	} else if few {
		return columnWords(s.sec, fieldSecond(), "second") + " within the minute of " + timesOf(hours, minutes, 0)
	}
	words := columnWords(s.min, fieldMinute(), "minute")
	first, last := hours[0], hours[len(hours)-1]
	switch running := last-first == len(hours)-1; {
	case len(hours) == 24 && len(minutes) == 1 && minutes[0] == 0:
		words = "every hour"
	case len(hours) == 24 && len(minutes) == 1:
		words = fmt.Sprintf("every hour at minute %d", minutes[0])
	case len(hours) == 24:
	case running && len(minutes) == 1:
		words = fmt.Sprintf("every hour from %02d:%02d to %02d:%02d", first, minutes[0], last, minutes[0])
	case running:
		words += fmt.Sprintf(" from %02d:%02d to %02d:%02d", first, minutes[0], last, minutes[len(minutes)-1])
	default:
		words += " of " + columnWords(uint64(s.hour), fieldHour(), "hour")
	}
	if s.sec == 1 {
		return words
	}
	if s.min == everySixty && s.hour == everyHour {
		return columnWords(s.sec, fieldSecond(), "second")
	}
	return columnWords(s.sec, fieldSecond(), "second") + " of " + words
}

// timesOf lists times of day, such as "08:45 and 17:45".
func timesOf(hours, minutes []int, second int) string {
	var times []string
	for _, hour := range hours {
		for _, minute := range minutes {
			text := fmt.Sprintf("%02d:%02d", hour, minute)
			if second > 0 {
				text += fmt.Sprintf(":%02d", second)
			}
			times = append(times, text)
		}
	}
	last := len(times) - 1
	if last == 0 {
		return times[0]
	}
	return strings.Join(times[:last], ", ") + " and " + times[last]
}

// columnWords returns "every minute", "every 5 minutes" or "minute 1,2,7-9".
func columnWords(set uint64, f field, unit string) string {
	text := unstarred(set, f)
	if text == "*" {
		return "every " + unit
	}
	if step, ok := strings.CutPrefix(text, "*/"); ok {
		if n, _ := number(step); f.count%n == 0 {
			return "every " + step + " " + unit + "s"
		}
	}
	return unit + " " + text
}

// dayWords describes the days and months, or returns nothing for every day.
func (s *spec) dayWords() []string {
	dom, dow := s.domPhrase(), s.dowPhrase()
	var out []string
	switch {
	case dom != "" && dow != "" && s.stars&(starDom|starDow) == 0:
		out = append(out, "on "+dom+" or on "+dow)
	case dom != "" && dow != "":
		out = append(out, "on "+dom+" if it is "+dow)
	// If the two day fields are joined by or, and one of them is full, the
	// other has no effect.
	case s.stars&(starDom|starDow) == 0:
	case dom != "":
		out = append(out, "on "+dom)
	case dow != "":
		out = append(out, "on "+dow)
	}
	if s.month != everyMonth {
		out = append(out, "in "+named(join(plain(uint64(s.month)), nil), monthWord))
	}
	return out
}

func (s *spec) domPhrase() string {
	var out []string
	if s.dom == everyDom {
		return ""
	}
	if s.dom != 0 {
		out = append(out, "day "+unstarred(uint64(s.dom), fieldDom()))
	}
	for _, word := range s.domWords() {
		switch {
		case word == "L":
			word = "the last day"
		case word == "LW":
			word = "the last weekday"
		case word[0] == 'L':
			word = word[2:] + " days before the last"
		default:
			word = "the weekday nearest day " + strings.TrimSuffix(word, "W")
		}
		out = append(out, word)
	}
	return strings.Join(out, " or ") + " of the month"
}

func (s *spec) dowPhrase() string {
	if s.dow == everyDow {
		return ""
	}
	var out []string
	if s.dow != 0 {
		out = append(out, named(sundayLast(join(plain(uint64(s.dow)), nil)), dayWord))
	}
	for _, word := range s.dowWords() {
		day := dayWord(int(word[0] - '0'))
		if word[1] == 'L' {
			out = append(out, "the last "+day)
			continue
		}
		place := map[byte]string{'1': "first", '2': "second", '3': "third", '4': "fourth", '5': "fifth"}[word[2]]
		out = append(out, "the "+place+" "+day)
	}
	return strings.Join(out, " or ")
}

// sundayLast moves a single Sunday to the end of a list of weekdays, so that a weekend reads
// "Saturday, Sunday".
func sundayLast(list string) string {
	if rest, ok := strings.CutPrefix(list, "0,"); ok {
		return rest + ",0"
	}
	return list
}

func dayWord(v int) string   { return time.Weekday(v).String() }
func monthWord(v int) string { return time.Month(v).String() }

// named replaces the numbers in a list by words, except the number of a step.
func named(list string, word func(int) string) string {
	items := strings.Split(list, ",")
	for i, item := range items {
		span, step, stepped := strings.Cut(item, "/")
		ends := strings.Split(span, "-")
		for j, end := range ends {
			if v, ok := number(end); ok {
				ends[j] = word(v)
			}
		}
		items[i] = strings.Join(ends, " to ")
		if stepped {
			items[i] += " by steps of " + step
		}
	}
	return strings.Join(items, ", ")
}
