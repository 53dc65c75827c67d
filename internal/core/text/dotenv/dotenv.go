package dotenv

import (
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

const (
	// MaxBytes bounds a file, and also its values after their variables are expanded.
	MaxBytes = 128 << 10
	// MaxVariables bounds the assignments of a file.
	MaxVariables = 1000

	blanks    = " \t\u00a0"
	initials  = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"
	nameChars = initials + "0123456789"
)

// Parse adds the variables of a file to env. Values can refer to those that env has by then.
func Parse(data []byte, env map[string]string) error {
	if len(data) > MaxBytes {
		return fmt.Errorf("it is longer than %d KiB", MaxBytes>>10)
	}
	text := string(textfile.Decode(data))
	p := parser{rest: text, env: env}
	for p.rest != "" {
		start := len(text) - len(p.rest)
		if err := p.statement(); err != nil {
			return fmt.Errorf("line %d: %w", 1+strings.Count(text[:start], "\n"), err)
		}
	}
	return nil
}

type parser struct {
	rest             string
	env              map[string]string
	variables, bytes int
}

// line takes the rest of the present line.
func (p *parser) line() (line string) {
	line, p.rest, _ = strings.Cut(p.rest, "\n")
	return line
}

func isBlankOrComment(line string) bool {
	line = strings.TrimSpace(line)
	return line == "" || line[0] == '#'
}

// statement reads an assignment, or a line without one.
func (p *parser) statement() error {
	whole := p.rest
	line := p.line()
	if isBlankOrComment(line) {
		return nil
	}
	left, _, assigns := strings.Cut(line, "=")
	words := strings.Fields(left)
	if len(words) == 2 && words[0] == "export" {
		words = words[1:]
		if _, isSet := p.env[words[0]]; isSet && !assigns {
			return nil // all variables are exported
		}
	}
	if !assigns || len(words) != 1 || !isName(words[0]) {
		return errors.New("expected NAME=value; a value of several lines needs quotes, and a comment begins with #")
	}
	p.rest = whole[len(left)+1:]
	value, err := p.value()
	p.variables++
	p.bytes += len(value)
	switch {
	case err != nil:
		return err
	case strings.Contains(value, "\x00"):
		return errors.New("the value has a NUL byte")
	case p.variables > MaxVariables:
		return fmt.Errorf("the file has more than %d variables", MaxVariables)
	}
	p.env[words[0]] = value
	return nil
}

func isName(word string) bool {
	return strings.IndexAny(word, initials) == 0 && strings.Trim(word, nameChars+".-") == ""
}

// value reads what follows the equals sign.
func (p *parser) value() (string, error) {
	text := strings.TrimLeft(p.rest, blanks)
	if !strings.HasPrefix(text, `"`) && !strings.HasPrefix(text, "'") {
		bare, _, _ := strings.Cut(p.line(), " #")
		bare, _, _ = strings.Cut(bare, "\t#")
		return p.expand(strings.TrimSpace(bare), false)
	}
	end := closingQuote(text)
	if end < 0 {
		return "", errors.New("the quote is not closed")
	}
	p.rest = text[end+1:]
	after := p.line()
	if !isBlankOrComment(after) {
		return "", errors.New("text follows the closing quote")
	}
	if text[0] == '\'' {
		return text[1:end], nil
	}
	return p.expand(text[1:end], true)
}

// closingQuote returns the offset of the quote that matches the first byte of text, or -1.
func closingQuote(text string) int {
	for i := 1; i < len(text); i++ {
		if text[i] == text[0] {
			return i
		}
		if text[0] == '"' && text[i] == '\\' {
			i++
		}
	}
	return -1
}

// expand replaces variables and, within double quotes, escapes.
func (p *parser) expand(text string, quoted bool) (string, error) {
	const escapes, meanings = `nrt"\$`, "\n\r\t\"\\$"
	var value strings.Builder
	for text != "" {
		part, rest := text[:1], text[1:]
		if part == "$" {
			var err error
			part, rest, err = p.variable(rest)
			if err != nil {
				return "", err
			}
		} else if quoted && part == `\` && rest != "" {
			if i := strings.IndexByte(escapes, rest[0]); i >= 0 {
				part, rest = meanings[i:i+1], rest[1:]
			}
		}
		value.WriteString(part)
		if p.bytes+value.Len() > MaxBytes {
			return "", fmt.Errorf("the values expand to more than %d KiB", MaxBytes>>10)
		}
		text = rest
	}
	return value.String(), nil
}

// variable reads what follows a dollar sign: NAME, {NAME} or {NAME:-default}. An unknown name
// without braces stays text.
func (p *parser) variable(text string) (value, rest string, err error) {
	if !strings.HasPrefix(text, "{") {
		rest = strings.TrimLeft(text, nameChars)
		if value, isSet := p.env[strings.TrimSuffix(text, rest)]; isSet {
			return value, rest, nil
		}
		return "$", text, nil
	}
	inside, rest, closed := strings.Cut(text[1:], "}")
	name, fallback, hasFallback := strings.Cut(inside, ":-")
	value, isSet := p.env[name]
	switch {
	case !closed || !isName(name) || strings.Contains(fallback, "$"):
		return "", "", errors.New("expected ${NAME} or ${NAME:-text}; single quotes keep a value as it is")
	case hasFallback && value == "":
		return fallback, rest, nil
	case !isSet:
		return "", "", errors.New("${…} names a variable that is not set above; single quotes keep a value as it is")
	}
	return value, rest, nil
}
