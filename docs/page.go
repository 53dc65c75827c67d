package docs

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
)

// section is a heading of a page, with the text up to the next heading.
type section struct {
	level   int
	heading string
	text    string // begins with the heading's line
}

func sections(page string) []section {
	heading := regexp.MustCompile(`^(#+) (.+)`)
	var all []section
	var inCode bool
	var begin, end int
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, "```") {
			inCode = !inCode
		}
		if m := heading.FindStringSubmatch(line); m != nil && !inCode {
			all = append(all, section{level: len(m[1]), heading: m[2]})
			begin = end
		}
		end += len(line)
		if len(all) > 0 {
			all[len(all)-1].text = page[begin:end]
		}
	}
	return all
}

// Anchor returns the anchor that GitHub gives a heading.
func Anchor(heading string) string {
	punctuation := regexp.MustCompile(`[^\pL\pN_ -]`)
	words := punctuation.ReplaceAllString(strings.ToLower(heading), "")
	return strings.ReplaceAll(words, " ", "-")
}

// Read returns the Markdown at an address such as docs/operating/kafka.md#topics. With an anchor,
// that is one section and its subsections. The folders and ".md" may be left out.
func Read(address string) (string, error) {
	name, anchor, _ := strings.Cut(address, "#")
	name = strings.TrimPrefix(strings.TrimLeft(name, "./"), "docs/")
	name = strings.TrimSuffix(name, ".md") + ".md"
	page, err := Files.ReadFile(find(name))
	if err != nil {
		return "", fmt.Errorf("the manual has no page %q", name)
	}
	if anchor == "" {
		return string(page), nil
	}
	all := sections(string(page))
	for i, s := range all {
		if Anchor(s.heading) == anchor {
			return withSubsections(s, all[i+1:]), nil
		}
	}
	return "", fmt.Errorf("the page %q has no section %q", name, anchor)
}

func withSubsections(s section, following []section) string {
	texts := []string{s.text}
	for _, next := range following {
		if next.level <= s.level {
			break
		}
		texts = append(texts, next.text)
	}
	return strings.Join(texts, "")
}

// find returns the path of a page whose folder may be left out, or "".
func find(name string) string {
	for _, folder := range []string{"", "start/", "jobs/", "operating/", "reference/", "internals/", "runbooks/", "guide/"} {
		if _, err := fs.Stat(Files, folder+name); err == nil {
			return folder + name
		}
	}
	return ""
}

// Diagram returns the path of the picture that `make diagrams` draws for a Mermaid block.
// The name is a hash of the block, so an outdated picture is never shown.
func Diagram(source []byte) string {
	hash := sha256.Sum256(source)
	return fmt.Sprintf("web/diagram-%x.png", hash[:4])
}
