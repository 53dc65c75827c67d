package lint

import (
	"path"
	"slices"
	"strings"
)

// shellText returns the text that a command gives to a POSIX shell.
func shellText(command []string) (text string, ok bool) {
	if len(command) < 3 || !strings.HasPrefix(command[1], "-") || !strings.HasSuffix(command[1], "c") ||
		!slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "zsh"}, path.Base(command[0])) {
		return "", false
	}
	return command[2], true
}

// script is a shell's text as far as lints need it.
type script struct {
	words   []string // without their parts in quotes, which become _
	open    byte     // the quote that is not closed at the end, or 0
	literal []byte   // the parts in single quotes, with blanks between them
}

// scan splits a shell's text into words. It stops at a here-document, whose lines
// follow other rules.
func scan(text string) script {
	var sh script
	var word []byte
	var nested []byte // the open quotes and brackets; $ stands for $'
	endWord := func() {
		if len(word) > 0 {
			sh.words, word = append(sh.words, string(word)), word[:0]
		}
	}
	for i := 0; i < len(text); i++ {
		c, in := text[i], byte(0)
		if len(nested) > 0 {
			in = nested[len(nested)-1]
		}
		switch {
		case c == '\\' && in != '\'':
			i++
		case c == in && c != '(' && c != '$', c == ')' && in == '(', c == '\'' && in == '$':
			nested, sh.literal = nested[:len(nested)-1], append(sh.literal, ' ')
		case in == '\'' || in == '$':
			sh.literal = append(sh.literal, c)
		case c == '`', c == '(' && (in != '"' || text[i-1] == '$'):
			endWord()
			nested = append(nested, c)
		case in == '"':
		case c == '\'' && i > 0 && text[i-1] == '$':
			nested = append(nested, '$')
		case c == '"' || c == '\'':
			word, nested = append(word, '_'), append(nested, c)
		case c == '#' && len(word) == 0:
			comment, _, _ := strings.Cut(text[i:], "\n")
			i += len(comment)
		case strings.HasPrefix(text[i:], "<<") && strings.Contains(text[i:], "\n"):
			return sh
		case strings.IndexByte(" \t\n;|&<>)", c) >= 0:
			endWord()
		default:
			word = append(word, c)
		}
	}
	endWord()
	if at := slices.IndexFunc(nested, func(c byte) bool { return c != '(' && c != '$' }); at >= 0 {
		sh.open = nested[at]
	}
	return sh
}
