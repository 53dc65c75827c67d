package redact

import (
	"net/url"
	"slices"
	"strings"
	"unicode"
)

const (
	// minNumber is the length from which a number can be a password. Shorter ones are limits and ports.
	minNumber = 6
	// maxWord is the length up to which letters alone may be an ordinary word, such as postgres.
	maxWord = 12
	// minGenerated is the length from which a mix of letters and digits counts as generated.
	minGenerated = 16
)

// Passwords returns the passwords in a variable that nobody has declared a secret: the value if the
// name suggests a password, and those in its URLs and connection strings.
func Passwords(name, value string) []string {
	found := PasswordsInAddresses(value)
	if isPassword(name, value) {
		found = append(found, value)
	}
	return found
}

// PasswordsInAddresses returns the passwords in the URLs and connection strings of text. It returns one
// that is URL-encoded in both spellings.
func PasswordsInAddresses(text string) (found []string) {
	for _, password := range append(afterUsers(text), inSettings(text)...) {
		if len(password) < MinLength || isKeyword(password) {
			continue
		}
		found = append(found, password)
		if decoded, err := url.PathUnescape(password); err == nil && decoded != password {
			found = append(found, decoded)
		}
	}
	return found
}

// IsOrdinary reports whether a password is a number or may be a word, so that text can contain it by chance.
func IsOrdinary(password string) bool {
	isWord := len(password) <= maxWord && !strings.ContainsFunc(password, isNoLetter)
	return isWord || isNumber(password) || len(password) < minNumber
}

// isPassword reports whether a name suggests a password, and the value can be one.
func isPassword(name, value string) bool {
	isShortNumber := isNumber(value) && len(value) < minNumber
	if len(value) < MinLength || isShortNumber || isKeyword(value) || isPath(value) {
		return false
	}
	words := strings.FieldsFunc(strings.ToUpper(name), isNoLetter)
	if len(words) == 0 || among(words[0], "USE REQUIRE ENABLE DISABLE ALLOW SKIP HAS IS MIN MAX") {
		return false
	}
	for i, word := range slices.Backward(words) {
		switch {
		case describesPassword(word):
			return false
		case word == "PASS" && strings.Contains(value, "://"): // PROXY_PASS
			return false
		case namesPassword(words[:i+1]):
			if i == len(words)-1 || saysWhichPassword(words[len(words)-1]) {
				return true
			}
			// The words that follow are unknown, so the value decides: TOKEN_GITHUB=ghp_x1, but not TOKEN_CACHE=redis-main.
			return isMixed(value) && !IsOrdinary(value) && !strings.Contains(value, "://")
		case strings.HasSuffix(word, "KEY") && isGenerated(value): // STRIPE_KEY, but not SORT_KEY=created_at
			return !slices.Contains(words, "PUBLIC")
		}
	}
	return false
}

// namesPassword reports whether the words of a name end in a term for a password.
func namesPassword(words []string) bool {
	if among(words[len(words)-1], "PASS PW PWD CREDENTIAL CREDENTIALS") {
		return true
	}
	const endings = "PASSWORD PASSWD PASSPHRASE SECRET TOKEN DBPASS PGPASS " +
		"APIKEY APPKEY SECRETKEY PRIVATEKEY ACCESSKEY ACCOUNTKEY AUTHKEY MASTERKEY SIGNINGKEY ENCRYPTIONKEY"
	joined := strings.Join(words, "") // APIKEY and API_KEY, PGPASSWORD and PG_PASSWORD
	return slices.ContainsFunc(strings.Fields(endings), func(ending string) bool { return strings.HasSuffix(joined, ending) })
}

// describesPassword reports whether a word makes a name that of a setting, as in PASSWORD_FILE and TOKEN_TTL.
func describesPassword(word string) bool {
	return among(word, "FILE PATH DIR FOLDER COMMAND CMD URL URI ENDPOINT HOST SERVER PORT REGION BUCKET TABLE COLUMN FIELD HEADER COOKIE PARAM "+
		"NAME USER USERNAME EMAIL ID ARN REF VERSION PREFIX TYPE MODE METHOD FORMAT ALGORITHM ALG HASHER ENCODER ENCRYPTION POLICY PATTERN REGEX "+
		"LENGTH SIZE LIMIT TTL TIMEOUT LIFETIME AGE EXPIRY EXPIRES EXPIRATION INTERVAL ENABLED REQUIRED "+
		"PROVIDER BACKEND DRIVER STORE MANAGER SOURCE ISSUER AUDIENCE SCOPE SUBJECT TEMPLATE")
}

// saysWhichPassword reports whether a word only tells passwords apart, as in DB_PASSWORD_PROD.
func saysWhichPassword(word string) bool {
	return among(word, "PROD PRODUCTION STAGING DEV TEST OLD NEW PRIMARY SECONDARY REPLICA ADMIN ROOT READONLY RO RW BASE VALUE")
}

// isKeyword reports whether a value is a switch, or stands for no value, as in Laravel's REDIS_PASSWORD=null.
func isKeyword(value string) bool {
	return among(strings.ToLower(value), "true false null (null) none empty unset undefined auto always never enabled disabled required optional")
}

// isPath reports whether a value names a file, as in PRIVATE_KEY=/etc/ssl/shop.pem. Base64 can begin
// with a slash too, but has capitals and no dots.
func isPath(value string) bool {
	beginsLikePath := strings.HasPrefix(strings.TrimLeft(value, ".~"), "/")
	mayBeBase64 := strings.ContainsFunc(value, unicode.IsUpper) && !strings.Contains(value, ".")
	return beginsLikePath && !mayBeBase64
}

func isGenerated(value string) bool {
	longest := 0
	for part := range strings.FieldsFuncSeq(value, func(r rune) bool { return strings.ContainsRune(" ./:_-", r) }) {
		longest = max(longest, len(part))
	}
	return isMixed(value) && longest >= minGenerated
}

func isMixed(value string) bool {
	return strings.ContainsFunc(value, unicode.IsLetter) && strings.ContainsFunc(value, unicode.IsDigit)
}

func isNumber(value string) bool { return strings.Trim(value, "0123456789.") == "" }

func isNoLetter(r rune) bool { return !unicode.IsLetter(r) }

// among reports whether word is one of a list of words that spaces separate.
func among(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

// afterUsers returns the passwords of scheme://user:password@host, and of MySQL's user:password@tcp(host).
func afterUsers(text string) (found []string) {
	for word := range strings.FieldsSeq(text) {
		if login, _, isMySQL := strings.Cut(word, "@tcp("); isMySQL && !strings.Contains(login, "://") {
			_, password, _ := strings.Cut(login, ":")
			found = append(found, password)
		}
		for _, address := range strings.Split(word, "://")[1:] {
			user, password, _ := strings.Cut(loginOf(address), ":")
			if password == "" && isGenerated(user) { // https://TOKEN@github.com
				password = user
			}
			found = append(found, password)
		}
	}
	return found
}

// loginOf returns what precedes the host in a URL without its scheme, or "". People often leave
// an @, a # or a slash in a password unencoded, which package url refuses.
func loginOf(address string) string {
	first := strings.IndexByte(address, '@')
	if first < 0 {
		return ""
	}
	if end := strings.IndexAny(address[:first], "/?"); end >= 0 {
		_, port, _ := strings.Cut(address[:end], ":")
		if isNumber(port) { // the @ is in the path or the query
			return ""
		}
	}
	hostEnd := len(address)
	if end := strings.IndexAny(address[first:], "/?"); end >= 0 {
		hostEnd = first + end
	}
	return address[:strings.LastIndexByte(address[:hostEnd], '@')]
}

// inSettings returns the passwords in "host=db password=x", "Server=db;Pwd=x" and "?user=app&password=x".
func inSettings(text string) (found []string) {
	for rest := text; ; {
		before, after, more := strings.Cut(rest, "=")
		if !more {
			return found
		}
		rest = after
		before = strings.TrimRight(before, " ")
		start := strings.LastIndexAny(before, " \t\n;?&") + 1
		separators := " \t\n"
		switch {
		case strings.HasSuffix(before[:start], "?"), strings.HasSuffix(before[:start], "&"):
			separators += "&"
		case strings.Contains(text, ";"):
			separators = ";\n"
		}
		if value := settingValue(after, separators); isPassword(before[start:], value) {
			found = append(found, value)
		}
	}
}

// settingValue returns the value with which text begins, without its quotes or ODBC's braces.
func settingValue(text, separators string) string {
	text = strings.TrimLeft(text, " ")
	for _, quotes := range []string{`''`, `""`, `{}`} {
		if quoted, isQuoted := strings.CutPrefix(text, quotes[:1]); isQuoted {
			text, separators = quoted, quotes[1:]
			break
		}
	}
	for i := range len(text) {
		isEscaped := i > 0 && text[i-1] == '\\'
		if !isEscaped && strings.IndexByte(separators, text[i]) >= 0 {
			text = text[:i]
			break
		}
	}
	return strings.ReplaceAll(text, `\'`, `'`)
}
