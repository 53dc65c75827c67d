package manual

import (
	"cmp"
	"html/template"
	"io/fs"
	"net/http"
	"path"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"

	"github.com/belfry-cron/belfry/docs"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// Path is named like the folder, so that "docs/operating/kafka.md" in a message is also an address.
const Path = "/docs/"

// manualBody holds a page of the manual, or the results of a search.
type manualBody struct {
	Page    template.HTML
	Query   string
	Matches []docs.Match
}

// Manual serves a page or a file of the manual, or searches it.
func (s Pages) Manual(w http.ResponseWriter, r *http.Request) {
	if query := strings.TrimSpace(r.URL.Query().Get("q")); query != "" {
		s.searchManual(w, r, query)
		return
	}
	name := cmp.Or(r.PathValue("name"), "README.md")
	source, err := docs.Files.ReadFile(name)
	if err != nil {
		s.Show(w, r, s.ReaderOf(r), http.StatusNotFound, site.Frame{Page: "trouble", Title: "Not Found", Body: site.ErrorPage{Title: "Not Found", Text: "The manual has no such page."}})
		return
	}
	if path.Ext(name) != ".md" {
		http.ServeFileFS(w, r, docs.Files, name)
		return
	}
	body, err := renderManual(name, source)
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	title, _, _ := strings.Cut(string(source), "\n")
	s.Show(w, r, s.ReaderOf(r), http.StatusOK, site.Frame{Page: "manual", Timeless: true, Title: strings.TrimPrefix(title, "# "), Nav: Path, Body: manualBody{Page: body}})
}

func (s Pages) searchManual(w http.ResponseWriter, r *http.Request, query string) {
	matches, err := docs.Search(r.Context(), query)
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	body := manualBody{Query: query, Matches: matches}
	s.Show(w, r, s.ReaderOf(r), http.StatusOK, site.Frame{Page: "manual", Timeless: true, Title: "Search the manual", Nav: Path, Body: body})
}

// renderManual turns a page into HTML, with the anchors that GitHub gives its headings.
func renderManual(name string, source []byte) (template.HTML, error) {
	tables := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute)) // the CSP forbids styles
	markdown := goldmark.New(goldmark.WithExtensions(tables))
	root := markdown.Parser().Parse(text.NewReader(source))
	var diagrams []*ast.FencedCodeBlock
	var links []*ast.Link
	_ = ast.Walk(root, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // it only fails if this function does
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.Heading:
			n.SetAttributeString("id", docs.Anchor(string(n.Lines().Value(source))))
		case *ast.FencedCodeBlock:
			if string(n.Language(source)) == "mermaid" {
				diagrams = append(diagrams, n)
			}
		case *ast.Image:
			n.Destination = []byte(path.Join(Path, path.Dir(name), string(n.Destination)))
		case *ast.Link:
			links = append(links, n)
		}
		return ast.WalkContinue, nil
	})
	for _, link := range links {
		resolveLink(link, path.Dir(name))
	}
	for _, block := range diagrams {
		showDiagram(block, source)
	}
	var out strings.Builder
	err := markdown.Renderer().Render(&out, source, root)
	return template.HTML(out.String()), err
}

// showDiagram replaces a Mermaid block by its picture, because Mermaid's script needs inline styles,
// which the CSP forbids. The block's text becomes the alternative text.
func showDiagram(block *ast.FencedCodeBlock, source []byte) {
	mermaid := block.Lines().Value(source)
	image := ast.NewImage(ast.NewLink())
	image.Destination = []byte(Path + docs.Diagram(mermaid))
	image.AppendChild(image, ast.NewString(mermaid))
	parent := block.Parent()
	parent.ReplaceChild(parent, block, image)
}

// resolveLink makes a link of a page in dir absolute. The server lacks the source tree, so a link
// to that becomes its text, followed by the path.
func resolveLink(link *ast.Link, dir string) {
	file, anchor, hasAnchor := strings.Cut(string(link.Destination), "#")
	if file == "" || strings.Contains(file, "://") {
		return
	}
	file = path.Join(dir, file)
	if info, err := fs.Stat(docs.Files, file); err == nil && !info.IsDir() {
		if link.Destination = []byte(Path + file); hasAnchor {
			link.Destination = append(link.Destination, "#"+anchor...)
		}
		return
	}
	parent := link.Parent()
	for link.HasChildren() {
		parent.InsertBefore(parent, link, link.FirstChild())
	}
	parent.ReplaceChild(parent, link, ast.NewString([]byte(" ("+path.Join("docs", file)+")")))
}
