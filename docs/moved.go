package docs

// Moved returns today's path of a page that an earlier release had elsewhere, or "".
// Bookmarks and the messages of older members still name those pages.
func Moved(name string) string {
	switch name {
	case "limits.md":
		return "jobs/resources.md"
	case "reference/chains.md":
		return "reference/needs.md"
	case "reference-limits.md":
		return "reference/limits.md"
	}
	return find(name)
}
