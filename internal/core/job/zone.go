package job

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/text/suggest"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// loadZone loads a time zone by its IANA name. If the name is wrong, the result
// contains a message and UTC.
func loadZone(name string) ZoneResult {
	location, err := tzdata.Load(name)
	if err == nil {
		return ZoneResult{location: location}
	}
	bad := ZoneResult{location: time.UTC, Message: fmt.Sprintf("there is no time zone %q", name)}
	bad.Spelling = tzdata.Spelling(name)
	switch first, _, _ := strings.Cut(name, "/"); {
	case name == "Local", name == "localtime", name == "posixrules", first == "right", first == "posix",
		first == "", first == ".", strings.Contains(name, ".."), strings.Contains(name, "\\"):
		bad.Hint = "use an IANA name such as Europe/Berlin, which means the same on every host"
	case isOffset(name):
		bad.Hint = "an offset is ambiguous: GMT+2 is two hours behind UTC in POSIX and ahead of it elsewhere, and it has no clock changes; use an IANA name such as Europe/Berlin"
	default:
		bad.Hint = zoneHint(name)
	}
	return bad
}

// isOffset reports whether a name has the form of GMT+2, UTC-05:00 or +02:00.
func isOffset(name string) bool {
	sign := strings.IndexAny(name, "+-")
	return sign >= 0 && sign <= len("CEST ") && sign+1 < len(name) && strings.Trim(name[sign+1:], "0123456789: ") == ""
}

// zoneHint returns the time zone that was probably meant. It does not guess
// from abbreviations: four zones use CST.
func zoneHint(name string) string {
	const form = "use an IANA name such as Europe/Berlin"
	if strings.ToUpper(name) == name && !strings.Contains(name, "/") {
		return form
	}
	known := placeZones()
	if near := suggest.Nearest(name, known); near != "" {
		return "did you mean " + near + "?"
	}
	cities := make([]string, len(known))
	for i, k := range known {
		cities[i] = k[strings.LastIndexByte(k, '/')+1:]
	}
	near := suggest.Nearest(strings.ReplaceAll(name, " ", "_"), cities)
	for i, city := range cities {
		if city == near && near != "" {
			return "did you mean " + known[i] + "?"
		}
	}
	return form
}

// placeZones returns the time zones that hints suggest: those that are named after a place, and UTC. Other zones,
// such as US/Eastern, are also accepted.
func placeZones() []string {
	areas := []string{"Africa", "America", "Antarctica", "Arctic", "Asia", "Atlantic", "Australia", "Europe", "Indian", "Pacific", "UTC"}
	return slices.DeleteFunc(tzdata.InUse().Names(), func(name string) bool {
		area, _, _ := strings.Cut(name, "/")
		return !slices.Contains(areas, area) && name != "Etc/UTC"
	})
}
