package site

import (
	"embed"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/web/static"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

//go:embed templates/*.html
var own embed.FS

// pageSet are the templates by name. Each is parsed when it is first shown, because it gets a copy of the
// shared ones. All together would take half the heap of an idle `belfry up`.
type pageSet map[string]func() (*template.Template, error)

func (p pageSet) render(w io.Writer, v *framed) error {
	page, err := p[v.Page]()
	if err != nil {
		return fmt.Errorf("reading the template: %w", err)
	}
	return page.ExecuteTemplate(w, "frame", v)
}

// Templates are the folders named "templates" of the other packages. Each NAME.html is a page, and
// each _NAME.html defines parts for pages.
type Templates struct {
	Shared []fs.FS // all pages can use their parts
	Groups []fs.FS // only their own pages can
}

const partFiles, pageFiles = "templates/_*.html", "templates/[a-z]*.html"

func newPages(a static.Files, t Templates) (pageSet, error) {
	shared, all := template.New("").Funcs(helpers(a)), pageSet{}
	for _, folder := range append([]fs.FS{own}, t.Shared...) {
		if _, err := shared.ParseFS(folder, partFiles); err != nil {
			return nil, fmt.Errorf("reading the templates: %w", err)
		}
		if err := all.add(shared, folder, nil); err != nil {
			return nil, err
		}
	}
	for _, folder := range t.Groups {
		parts, _ := fs.Glob(folder, partFiles) // the pattern is valid
		if err := all.add(shared, folder, parts); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// add adds the pages of a folder. They can use the shared templates, and the folder's files parts.
func (p pageSet) add(shared *template.Template, folder fs.FS, parts []string) error {
	files, _ := fs.Glob(folder, pageFiles) // the pattern is valid
	for _, file := range files {
		name := strings.TrimSuffix(path.Base(file), ".html")
		if p[name] != nil {
			return fmt.Errorf("two packages have a template named %s", name)
		}
		p[name] = sync.OnceValues(func() (*template.Template, error) {
			page, err := shared.Clone()
			if err != nil {
				return nil, err
			}
			return page.ParseFS(folder, slices.Concat(parts, []string{file})...)
		})
	}
	return nil
}

// helpers returns the functions for templates. None depends on the reader.
func helpers(a static.Files) template.FuncMap {
	return template.FuncMap{
		"asset":     a.Path,
		"logout":    func() string { return auth.LogoutPath },
		"lasting":   view.Lasting,
		"size":      view.Size,
		"counted":   view.Counted,
		"grouped":   view.Grouped,
		"mark":      view.MarkOf,
		"words":     run.Words,
		"short":     view.ShortID,
		"jobPath":   view.JobPath,
		"segment":   url.PathEscape,
		"manual":    view.Message,
		"sentence":  view.Sentence,
		"letters":   func(n int) string { return view.Capped(n, dead.MaxTotal) },
		"linked":    view.LinkURLs,
		"join":      strings.Join,
		"add":       func(a, b int) int { return a + b },
		"minus":     func(n int) int { return -n },
		"grouped64": func(n int64) string { return view.Grouped(int(n)) },
		"oidc":      func(path, next string) string { return path + "?next=" + url.QueryEscape(next) },
	}
}
