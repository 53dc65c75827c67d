package docs

import (
	"cmp"
	"context"
	"database/sql"
	_ "embed"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"

	_ "modernc.org/sqlite" // its FTS5 stems the words and ranks the sections
)

const (
	maxMatches = 20
	// synonymWeight is what a synonym counts, compared with the word that was typed.
	synonymWeight = 0.8
	// maxRarity keeps a rare word, which is often just an example, from outweighing the rest of a question.
	maxRarity = 3.5
	// headingBonus is added to a term's frequency score, which is at most 2.2, if a heading has the term.
	headingBonus = 1.2
)

//go:embed keywords.txt
var keywords string

// Match is a section that a search has found.
type Match struct {
	Address string // such as operating/kafka.md#topics
	Title   string // of the page, followed by that of the section
	Excerpt string
}

// Search returns the sections that best match the words of a question, the best first.
// Searches are rare, so each builds its own index and no process has to keep one.
func Search(ctx context.Context, question string) ([]Match, error) {
	words := wordsOf(question)
	if len(words) == 0 {
		return nil, nil
	}
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		return nil, err
	}
	defer func() { _ = db.Close() }()
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = tx.Rollback() }()
	if err := index(ctx, tx); err != nil {
		return nil, fmt.Errorf("indexing the manual: %w", err)
	}
	concepts, err := conceptsOf(ctx, tx, words)
	if err != nil {
		return nil, fmt.Errorf("looking up synonyms: %w", err)
	}
	best, err := rank(ctx, tx, concepts)
	if err != nil {
		return nil, fmt.Errorf("searching the manual: %w", err)
	}
	anyTerm := `"` + strings.Join(slices.Concat(concepts...), `" OR "`) + `"`
	matches := make([]Match, min(len(best), maxMatches))
	for i := range matches {
		m := &matches[i]
		row := tx.QueryRowContext(ctx, `SELECT address, title, snippet(sections, 1, '', '', '…', 24) FROM sections(?) WHERE rowid = ?`, anyTerm, best[i])
		if err := row.Scan(&m.Address, &m.Title, &m.Excerpt); err != nil {
			return nil, err
		}
	}
	return matches, nil
}

// rank returns the IDs of the matching sections, the best first. It uses BM25, with two changes:
// a word and its synonyms count as one term, and a section that covers more of the question gains.
func rank(ctx context.Context, tx *sql.Tx, concepts []concept) ([]int64, error) {
	var total int
	if err := tx.QueryRowContext(ctx, `SELECT count(*) FROM sections`).Scan(&total); err != nil {
		return nil, err
	}
	scores, covered := map[int64]float64{}, map[int64]float64{}
	for _, c := range concepts {
		best, weight := map[int64]float64{}, 1.0
		for _, term := range c {
			found, err := frequencies(ctx, tx, term, total)
			if err != nil {
				return nil, err
			}
			for id, score := range found {
				best[id] = max(best[id], weight*score)
			}
			weight = synonymWeight
		}
		rarity := min(math.Log1p(odds(len(best), total)), maxRarity)
		for id, score := range best {
			scores[id] += rarity * score
			covered[id] += rarity
		}
	}
	for id := range scores {
		scores[id] *= math.Sqrt(covered[id])
	}
	return slices.SortedFunc(maps.Keys(scores), func(a, b int64) int {
		return cmp.Or(cmp.Compare(scores[b], scores[a]), cmp.Compare(a, b))
	}), nil
}

// odds returns the odds against a section having a term that n sections have.
func odds(n, total int) float64 { return (float64(total-n) + 0.5) / (float64(n) + 0.5) }

// frequencies returns how prominent a term is in each section that has it, whether the term is rare or not.
func frequencies(ctx context.Context, tx *sql.Tx, term string, total int) (map[int64]float64, error) {
	phrase := `"` + term + `"` // quoted, so that it is not read as an operator
	var n int
	if err := tx.QueryRowContext(ctx, `SELECT count(*) FROM sections(?)`, phrase).Scan(&n); err != nil {
		return nil, err
	}
	idf := max(math.Log(odds(n, total)), 1e-6) // the factor that FTS5 has applied
	rows, err := tx.QueryContext(ctx, `SELECT rowid, weight * (-bm25(sections, 2, 1, 1) / ? + ? * (bm25(sections, 1, 0, 0) < 0)) FROM sections(?)`, idf, headingBonus, phrase)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	found := map[int64]float64{}
	for rows.Next() {
		var id int64
		var score float64
		if err := rows.Scan(&id, &score); err != nil {
			return nil, err
		}
		found[id] = score
	}
	return found, rows.Err()
}

func index(ctx context.Context, tx *sql.Tx) error {
	_, err := tx.ExecContext(ctx, `CREATE VIRTUAL TABLE sections
		USING fts5(heading, text, title, address UNINDEXED, weight UNINDEXED, tokenize = porter)`)
	if err != nil {
		return err
	}
	names, err := fs.Glob(Files, "*/*.md")
	if err != nil {
		return err
	}
	subjects, err := subjectsByAddress()
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := indexPage(ctx, tx, name, subjects); err != nil {
			return err
		}
	}
	return nil
}

// subjectsByAddress returns what pages and sections are about: the questions in the tables of the
// manual's index, and keywords.txt.
func subjectsByAddress() (map[string]string, error) {
	page, err := Files.ReadFile("README.md")
	subjects, link := map[string]string{}, regexp.MustCompile(`\((\S+\.md)\)`)
	for _, row := range regexp.MustCompile(`(?m)^\|(.*)\|(.*)\|$`).FindAllStringSubmatch(string(page), -1) {
		for _, target := range link.FindAllStringSubmatch(row[1], -1) {
			subjects[target[1]] = row[2]
		}
	}
	for _, line := range regexp.MustCompile(`(?m)^(\S+): (.*)$`).FindAllStringSubmatch(keywords, -1) {
		subjects[line[1]] += line[2]
	}
	return subjects, err
}

// pageWeight ranks task pages and common questions first, because most searches are about a task.
func pageWeight(name string) float64 {
	switch folder := path.Dir(name); {
	case folder == "jobs", folder == "operating", name == "reference/questions.md":
		return 1
	case folder == "start":
		return 0.85
	case folder == "internals", folder == "guide":
		return 0.5
	}
	return 0.7
}

func indexPage(ctx context.Context, tx *sql.Tx, name string, subjects map[string]string) error {
	page, err := Files.ReadFile(name)
	if err != nil {
		return err
	}
	all := sections(string(page))
	for i, s := range all {
		address, title := name, all[0].heading
		if i > 0 {
			address += "#" + Anchor(s.heading)
			title += ": " + s.heading
		}
		_, text, _ := strings.Cut(s.text, "\n")
		if i > 0 && strings.TrimSpace(text) == "" {
			continue // the heading only groups its subsections
		}
		heading := s.heading + " " + subjects[address]
		weight := pageWeight(name)
		if i > 0 && subjects[address] != "" { // keywords mark an answer to a common question
			weight = 1
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO sections VALUES (?, ?, ?, ?, ?)`, plainText(heading), plainText(text), plainText(title), address, weight)
		if err != nil {
			return err
		}
	}
	return nil
}

// plainText removes the targets of links and the most frequent marks of Markdown.
func plainText(markdown string) string {
	text := regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`).ReplaceAllString(markdown, "$1")
	text = regexp.MustCompile("```\\w*").ReplaceAllString(text, "")
	text = strings.NewReplacer("`", "", "**", "", "|---", "", "|--:", "", "|", " ").Replace(text)
	return strings.Join(strings.Fields(text), " ")
}
