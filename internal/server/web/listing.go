package web

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// sortedRows is how many of the latest rows a list sorts if the history has no index for the order.
const sortedRows = 500

// listing is the order and the page of a list, which its address gives as "sort=-took&page=2". A
// list in the order of the history has a cursor in "after" instead of a page.
type listing struct {
	First, Previous, Next string // addresses of other pages
	Range                 string // "51–100 of 230"
	Cut                   string // says which rows are on no page

	path     string
	query    url.Values
	order    string // a column, after a minus for descending order
	standard string // the order without "sort"
}

func listingOf(r *http.Request, standard string) listing {
	l := listing{path: r.URL.Path, query: r.URL.Query(), order: standard, standard: standard}
	if order := l.query.Get("sort"); order != "" {
		l.order = order
	}
	return l
}

// reordered reports whether the reader has chosen another order than the standard one.
func (l listing) reordered() bool { return l.order != l.standard }

// Order returns the value of "sort" that a filter keeps.
func (l listing) Order() string { return l.query.Get("sort") }

// with returns the address of the list's first page, with keys set to the values that follow them.
func (l listing) with(pairs ...string) string {
	v := maps.Clone(l.query)
	v.Del("after")
	v.Del("page")
	for pair := range slices.Chunk(pairs, 2) {
		v.Set(pair[0], pair[1])
	}
	return address(l.path, v)
}

// address returns a path with the values that are not empty.
func address(path string, v url.Values) string {
	v = maps.Clone(v)
	maps.DeleteFunc(v, func(key string, _ []string) bool { return v.Get(key) == "" })
	return strings.TrimSuffix(path+"?"+v.Encode(), "?")
}

// columnHead is the heading of a column by which a list can be sorted.
type columnHead struct {
	Word, Href string
	Sorted     string // for aria-sort; empty if the list is sorted by another column
}

// Head returns the heading of a column. Its link sorts in that order, or reverses the list.
func (l listing) Head(word, order string) columnHead {
	h := columnHead{Word: word}
	column, descending := strings.CutPrefix(l.order, "-")
	if column == strings.TrimPrefix(order, "-") {
		h.Sorted, order = "ascending", "-"+column
		if descending {
			h.Sorted, order = "descending", column
		}
	}
	h.Href = l.with("sort", order, "view", "")
	return h
}

// continues sets the addresses of a list in the order of the history. next is a cursor, or empty.
func (l *listing) continues(next string) {
	if next != "" {
		l.Next = l.with("after", next)
	}
	if l.query.Get("after") != "" {
		l.First = l.with()
	}
}

// onlyLatest notes that a sorted list lacks older rows, if next is a cursor.
func (l *listing) onlyLatest(n int, noun, next string) {
	if next != "" {
		l.Cut = fmt.Sprintf("Only the latest %s are sorted. Use the filters to reach older ones.", counted(n, noun))
	}
}

// orders are the comparisons of rows by the names of columns.
type orders[T any] map[string]func(a, b T) int

// thenBy returns a comparison in which second decides between rows that first finds equal.
func thenBy[T any](first, second func(a, b T) int) func(a, b T) int {
	return func(a, b T) int {
		if c := first(a, b); c != 0 {
			return c
		}
		return second(a, b)
	}
}

// sortPage sorts all rows of a list and returns those of its page.
func sortPage[T any](l *listing, rows []T, by orders[T]) ([]T, error) {
	column, descending := strings.CutPrefix(l.order, "-")
	compare := by[column]
	if compare == nil {
		return nil, &badRequestError{fmt.Sprintf("This list cannot be sorted by %.60q, only by %s.", column, strings.Join(slices.Sorted(maps.Keys(by)), ", "))}
	}
	if descending {
		compare = func(a, b T) int { return by[column](b, a) }
	}
	slices.SortStableFunc(rows, compare)
	return pageOf(l, rows)
}

// pageOf returns the rows of a list's page. A page beyond the end is the last one.
func pageOf[T any](l *listing, rows []T) ([]T, error) {
	page := 1
	if text := l.query.Get("page"); text != "" {
		var err error
		if page, err = strconv.Atoi(text); err != nil || page < 1 {
			return nil, &badRequestError{fmt.Sprintf("The page must be a number from 1, not %.60q.", text)}
		}
	}
	if len(rows) <= pageRows {
		return rows, nil
	}
	last := (len(rows) + pageRows - 1) / pageRows
	page = min(page, last)
	from, to := (page-1)*pageRows, min(page*pageRows, len(rows))
	l.Range = fmt.Sprintf("%s–%s of %s", grouped(from+1), grouped(to), grouped(len(rows)))
	if page > 1 {
		l.First, l.Previous = l.with(), l.with("page", strconv.Itoa(page-1))
	}
	if page < last {
		l.Next = l.with("page", strconv.Itoa(page+1))
	}
	return rows[from:to], nil
}
