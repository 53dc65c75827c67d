package site

import (
	"net/url"
	"slices"

	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// The icons are SVG paths in a square of 24 units.
const (
	overviewIcon = "M3 12h4l3-8 4 16 3-8h4"
	jobsIcon     = "M9 6h12M9 12h12M9 18h12M4 6h.01M4 12h.01M4 18h.01"
	runsIcon     = "M7 4.5v15l12-7.5z"
	calendarIcon = "M4 6h16v14H4zM4 11h16M8 3v5M16 3v5"
	noticesIcon  = "M6 17v-6a6 6 0 0 1 12 0v6M4 17h16M10 21h4"
	workersIcon  = "M4 4h16v7H4zM4 13h16v7H4zM8 7.5h.01M8 16.5h.01"
	auditIcon    = "M6 3h8l5 5v13H6zM10 12h5M10 16h5"
	keyIcon      = "M11 12a4 4 0 1 1-8 0 4 4 0 0 1 8 0h10v4M17 12v3"
	manualIcon   = "M12 7v13M12 7C10 5 7 4.5 3 5v13c4-.5 7 0 9 2 2-2 5-2.5 9-2V5c-4-.5-7 0-9 2"
)

// entry is a line of the menu. It leads to its first page, and its other pages are tabs beside that.
type entry struct {
	icon  string
	pages []menuPage
}

// menuPage is a page that the menu or a tab leads to. A Frame names it by its path.
type menuPage struct {
	word, path string
	// labelled says that the reader's label filters the page.
	labelled bool
	// shownTo is nil if all readers can use the page.
	shownTo func(Reader) bool
}

func menu() []entry {
	unscoped := func(rd Reader) bool { return rd.Who.Scope.Whole() }
	return []entry{
		{overviewIcon, []menuPage{{word: "Overview", path: "/", labelled: true}}},
		{jobsIcon, []menuPage{{word: "Jobs", path: "/jobs", labelled: true}}},
		{runsIcon, []menuPage{
			{word: "Runs", path: "/runs", labelled: true},
			{word: "Dead letters", path: "/dead", labelled: true},
			{word: "Report", path: "/report", labelled: true},
		}},
		{calendarIcon, []menuPage{
			{word: "Calendar", path: "/calendar", labelled: true},
			{word: "Timeline", path: "/timeline", labelled: true},
			{word: "Load", path: "/load", labelled: true},
		}},
		{noticesIcon, []menuPage{{word: "Notices", path: "/notices"}}},
		{workersIcon, []menuPage{
			{word: "Workers", path: "/members"},
			{word: "Hosts", path: "/hosts", shownTo: Reader.Administers},
			{word: "Kafka", path: "/kafka", shownTo: unscoped},
		}},
		{auditIcon, []menuPage{{word: "Audit log", path: "/audit"}}},
		{keyIcon, []menuPage{{word: "Tokens", path: "/tokens", shownTo: Reader.Administers}}},
		{manualIcon, []menuPage{{word: "Manual", path: "/docs/"}}},
	}
}

// menuLink is a link of the menu, or a tab.
type menuLink struct {
	Word, Path, Href, Icon string
	Current                bool
	Tabs                   []menuLink // of a link of the menu; the first is its own page
}

// menuOf returns the links that a reader can use. current is the Nav of the page.
func menuOf(rd Reader, current string) (links []menuLink) {
	for _, e := range menu() {
		var tabs []menuLink
		for _, p := range e.pages {
			if p.shownTo != nil && !p.shownTo(rd) {
				continue
			}
			tab := menuLink{Word: p.word, Path: p.path, Href: p.path, Current: p.path == current}
			if p.labelled {
				tab.Href = view.Address(p.path, url.Values{labelKey: {rd.Label}})
			}
			tabs = append(tabs, tab)
		}
		if len(tabs) > 0 {
			link := tabs[0]
			link.Icon, link.Tabs, link.Current = e.icon, tabs, slices.ContainsFunc(tabs, isCurrent)
			links = append(links, link)
		}
	}
	return links
}

func isCurrent(l menuLink) bool { return l.Current }

// tabsOf returns the tabs above the page at path. A page below a tab, such as that of a run, has none.
func tabsOf(links []menuLink, path string) []menuLink {
	for _, link := range links {
		isTab := slices.ContainsFunc(link.Tabs, func(tab menuLink) bool { return tab.Current && tab.Path == path })
		if isTab && len(link.Tabs) > 1 {
			return link.Tabs
		}
	}
	return nil
}

// isLabelled reports whether the reader's label filters the page at path.
func isLabelled(path string) bool {
	return slices.ContainsFunc(menu(), func(e entry) bool {
		return slices.ContainsFunc(e.pages, func(p menuPage) bool { return p.labelled && p.path == path })
	})
}
