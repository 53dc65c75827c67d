package docs

import (
	"context"
	"database/sql"
	_ "embed"
	"regexp"
	"slices"
	"strings"
)

const (
	// maxWords is how many words of a question are read, and maxTermWords how many a term in synonyms.txt has.
	maxWords, maxTermWords = 30, 3

	stopWords = `about am an and any are as at be been belfry but by can could did do does for from get give got has have how if in into is it its
		just let make me my of on or our please possible should so some that the their them there this to use want was way we were what when where
		which will with would you your
		know happen happens something anything getting using put than then also actually really
		three four five ten`
)

//go:embed synonyms.txt
var synonyms string

// concept is a word or phrase of a question, followed by its synonyms.
type concept []string

// wordsOf splits a question into lower-case words. Names such as on_lost and --dry-run stay whole.
func wordsOf(question string) []string {
	question = strings.ReplaceAll(strings.ToLower(question), "’", "'")
	question = strings.NewReplacer("can't", "cannot", "won't", "not", "n't", " not").Replace(question)
	return regexp.MustCompile(`[\pL\pN][\pL\pN_-]*`).FindAllString(question, maxWords)
}

// conceptsOf groups words into the longest terms that have synonyms, and drops stop words.
func conceptsOf(ctx context.Context, tx *sql.Tx, words []string) ([]concept, error) {
	if err := indexSynonyms(ctx, tx); err != nil {
		return nil, err
	}
	var all []concept
	for len(words) > 0 {
		c, err := firstConcept(ctx, tx, words)
		if err != nil {
			return nil, err
		}
		words = words[len(strings.Fields(c[0])):]
		repeated := slices.ContainsFunc(all, func(earlier concept) bool { return earlier[0] == c[0] })
		if !repeated && !isFiller(c[0]) {
			all = append(all, c)
		}
	}
	return all, nil
}

// isFiller reports whether a word says nothing about the subject, like "how", or the examples in "run job B after 10 minutes".
func isFiller(word string) bool {
	return slices.Contains(strings.Fields(stopWords), word) || regexp.MustCompile(`^([a-gi-z]|\d\d?([ap]m)?)$`).MatchString(word)
}

func firstConcept(ctx context.Context, tx *sql.Tx, words []string) (concept, error) {
	for n := min(len(words), maxTermWords); n > 0; n-- {
		term := strings.Join(words[:n], " ")
		var others sql.NullString
		err := tx.QueryRowContext(ctx, `SELECT group_concat(others, ', ') FROM synonyms(?)`, `"`+whole(term)+`"`).Scan(&others)
		if err != nil {
			return nil, err
		}
		if others.Valid {
			return strings.Split(term+", "+others.String, ", "), nil
		}
	}
	return concept{words[0]}, nil
}

// whole marks both ends of a term, so that "time" does not match "time zone".
func whole(term string) string { return "termstart " + term + " termend" }

// indexSynonyms puts synonyms.txt into a table, where FTS5 finds a term by its stem.
func indexSynonyms(ctx context.Context, tx *sql.Tx) error {
	if _, err := tx.ExecContext(ctx, `CREATE VIRTUAL TABLE synonyms USING fts5(term, others UNINDEXED, tokenize = porter)`); err != nil {
		return err
	}
	for line := range strings.SplitSeq(synonyms, "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		terms, others, oneWay := strings.Cut(line, " -> ")
		if !oneWay {
			others = terms
		}
		for term := range strings.SplitSeq(terms, ", ") {
			if _, err := tx.ExecContext(ctx, `INSERT INTO synonyms VALUES (?, ?)`, whole(term), others); err != nil {
				return err
			}
		}
	}
	return nil
}
