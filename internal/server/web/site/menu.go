package site

import (
	"net/url"
	"slices"

	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// entry is a line of the menu. It leads to its first page, and its other pages are tabs beside that.
type entry struct {
	icon  string // as the template "icon" names it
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
		{"overview", []menuPage{{word: "Overview", path: "/", labelled: true}}},
		{"jobs", []menuPage{{word: "Jobs", path: "/jobs", labelled: true}}},
		{"runs", []menuPage{
			{word: "Runs", path: "/runs", labelled: true},
			{word: "Dead letters", path: "/dead", labelled: true},
			{word: "Report", path: "/report", labelled: true},
		}},
		{"calendar", []menuPage{
			{word: "Calendar", path: "/calendar", labelled: true},
			{word: "Timeline", path: "/timeline", labelled: true},
			{word: "Load", path: "/load", labelled: true},
		}},
		{"notices", []menuPage{{word: "Notices", path: "/notices"}}},
		{"workers", []menuPage{
			{word: "Workers", path: "/members"},
			{word: "Hosts", path: "/hosts", shownTo: Reader.Administers},
			{word: "Kafka", path: "/kafka", shownTo: unscoped},
		}},
		{"audit", []menuPage{{word: "Audit log", path: "/audit"}}},
		{"tokens", []menuPage{{word: "Tokens", path: "/tokens", shownTo: Reader.Administers}}},
		{"manual", []menuPage{{word: "Manual", path: "/docs/"}}},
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
