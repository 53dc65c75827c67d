package listing

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// PageRows is the number of rows on one page of a list.
const PageRows = 50

// SortedRows is how many of the latest rows a list sorts if the history has no index for the order.
const SortedRows = 500

// List is the order and the page of a list, which its address gives as "sort=-took&page=2". A
// list in the order of the history has a cursor in "after" instead of a page.
type List struct {
	First, Previous, Next string // addresses of other pages
	Range                 string // "51–100 of 230"
	Cut                   string // says which rows are on no page

	path        string
	Query       url.Values
	Sort        string // a column, after a minus for descending order
	DefaultSort string // the order without "sort"
}

// Of returns the list that a request asks for. standard is its order unless the reader chooses one.
func Of(r *http.Request, standard string) List {
	l := List{path: r.URL.Path, Query: r.URL.Query(), Sort: standard, DefaultSort: standard}
	if order := l.Query.Get("sort"); order != "" {
		l.Sort = order
	}
	return l
}

// Reordered reports whether the reader has chosen another order than the standard one.
func (l List) Reordered() bool { return l.Sort != l.DefaultSort }

// Order returns the value of "sort" that a filter keeps.
func (l List) Order() string { return l.Query.Get("sort") }

// With returns the address of the list's first page, with keys set to the values that follow them.
func (l List) With(pairs ...string) string {
	v := maps.Clone(l.Query)
	v.Del("after")
	v.Del("page")
	for pair := range slices.Chunk(pairs, 2) {
		v.Set(pair[0], pair[1])
	}
	return view.Address(l.path, v)
}

// ColumnHead is the heading of a column by which a list can be sorted.
type ColumnHead struct {
	Word, Href string
	Sorted     string // for aria-sort; empty if the list is sorted by another column
}

// Head returns the heading of a column. Its link sorts in that order, or reverses the list.
func (l List) Head(word, order string) ColumnHead {
	h := ColumnHead{Word: word}
	column, descending := strings.CutPrefix(l.Sort, "-")
	if column == strings.TrimPrefix(order, "-") {
		h.Sorted, order = "ascending", "-"+column
		if descending {
			h.Sorted, order = "descending", column
		}
	}
	h.Href = l.With("sort", order, "view", "")
	return h
}

// Continues sets the addresses of a list in the order of the history. next is a cursor, or empty.
func (l *List) Continues(next string) {
	if next != "" {
		l.Next = l.With("after", next)
	}
	if l.Query.Get("after") != "" {
		l.First = l.With()
	}
}

// OnlyLatest notes that a sorted list lacks older rows, if next is a cursor.
func (l *List) OnlyLatest(n int, noun, next string) {
	if next != "" {
		l.Cut = fmt.Sprintf("Only the latest %s are sorted. Use the filters to reach older ones.", view.Counted(n, noun))
	}
}

// Orders are the comparisons of rows by the names of columns.
type Orders[T any] map[string]func(a, b T) int

// ThenBy returns a comparison in which second decides between rows that first finds equal.
func ThenBy[T any](first, second func(a, b T) int) func(a, b T) int {
	return func(a, b T) int {
		if c := first(a, b); c != 0 {
			return c
		}
		return second(a, b)
	}
}

// SortPage sorts all rows of a list and returns those of its page.
func SortPage[T any](l *List, rows []T, by Orders[T]) ([]T, error) {
	column, descending := strings.CutPrefix(l.Sort, "-")
	compare := by[column]
	if compare == nil {
		return nil, site.BadRequest(fmt.Sprintf("This list cannot be sorted by %.60q, only by %s.", column, strings.Join(slices.Sorted(maps.Keys(by)), ", ")))
	}
	if descending {
		compare = func(a, b T) int { return by[column](b, a) }
	}
	slices.SortStableFunc(rows, compare)
	return PageOf(l, rows)
}

// PageOf returns the rows of a list's page. A page beyond the end is the last one.
func PageOf[T any](l *List, rows []T) ([]T, error) {
	page := 1
	if text := l.Query.Get("page"); text != "" {
		var err error
		if page, err = strconv.Atoi(text); err != nil || page < 1 {
			return nil, site.BadRequest(fmt.Sprintf("The page must be a number from 1, not %.60q.", text))
		}
	}
	if len(rows) <= PageRows {
		return rows, nil
	}
	last := (len(rows) + PageRows - 1) / PageRows
	page = min(page, last)
	from, to := (page-1)*PageRows, min(page*PageRows, len(rows))
	l.Range = fmt.Sprintf("%s–%s of %s", view.Grouped(from+1), view.Grouped(to), view.Grouped(len(rows)))
	if page > 1 {
		l.First, l.Previous = l.With(), l.With("page", strconv.Itoa(page-1))
	}
	if page < last {
		l.Next = l.With("page", strconv.Itoa(page+1))
	}
	return rows[from:to], nil
}
