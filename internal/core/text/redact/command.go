package redact

import (
	"path"
	"regexp"
	"strings"
)

var (
	// shellWord matches a word with its quoted parts. A quote that is not closed reaches to the end.
	shellWord  = regexp.MustCompile(`(?:[^\s'";|&\\]|\\.|'[^']*'?|"[^"]*"?)+|[;|&]`)
	longOption = regexp.MustCompile(`^--?[a-z][a-z_-]+$`)
	// pipedPassword matches an echo whose words the next program reads as a password.
	pipedPassword = regexp.MustCompile(`\b(echo|printf) [^|;&$]*(\| *[^|;&]*(--passphrase-fd|--password-stdin|-pass stdin|sudo -S|chpasswd|kinit))`)
	// credentialHeader matches a header of HTTP up to its value.
	credentialHeader = regexp.MustCompile(`(?i)^['"]?[\w-]*(authorization|token|api-?key|secret)[\w-]*: *((bearer|basic|token) +)?`)
)

// passwordOption is an option with which some programs take a password, although its name does not say so.
type passwordOption struct {
	programs, name string
	// isAttached says that the value must follow without a space. After "mysql -p shop", shop is the database.
	isAttached bool
	// afterUser has the characters that may separate a user from the password, if the value has both.
	afterUser string
}

func passwordOptions() []passwordOption {
	const mysql = "mysql mysqldump mysqladmin mysqlcheck mysqlimport mysqlpump mysqlshow mariadb mariadb-dump mariadb-admin mariadb-check"
	return []passwordOption{
		{programs: mysql + " 7z 7za rar unrar", name: "-p", isAttached: true},
		{programs: "sshpass mongo mongosh mongodump mongorestore mongoexport mongoimport mydumper cqlsh login", name: "-p"},
		{programs: "zip unzip sqlcmd bcp ipmitool mosquitto_pub mosquitto_sub", name: "-P"},
		{programs: "redis-cli valkey-cli", name: "-a"},
		{programs: "ldapsearch ldapmodify ldapadd ldapdelete", name: "-w"},
		{programs: "openssl", name: "-k"},
		{programs: "curl lftp", name: "-u", afterUser: ":,"},
		{programs: "curl lftp", name: "--user", afterUser: ":,"},
	}
}

// WithoutPasswords returns a line for a shell without the passwords that it seems to contain. References such as
// $PASSWORD stay.
func WithoutPasswords(line string) string {
	line = pipedPassword.ReplaceAllString(line, "$1 $2")
	var result strings.Builder
	var before []string // the words of the present command
	end := 0
	for _, at := range shellWord.FindAllStringIndex(line, -1) {
		word := line[at[0]:at[1]]
		result.WriteString(line[end:at[0]] + withoutPassword(word, before))
		end = at[1]
		before = append(before, word)
		if among(word, "; | &") {
			before = nil
		}
	}
	return result.String() + line[end:]
}

// withoutPassword returns a word of a command without its password. before has the earlier words.
func withoutPassword(word string, before []string) string {
	from := passwordStart(word, before)
	value := strings.Trim(word[max(from, 0):], `'"`)
	isReference := strings.HasPrefix(value, "$") || strings.HasPrefix(value, "`")
	isQuotedText := len(word) > 2 && strings.ContainsAny(word[:1], `'"`) && strings.Contains(word, " ")
	switch {
	case from >= 0 && !isReference:
		return word[:from]
	case isQuotedText: // as in: sh -c 'mysql -psecret'
		return word[:1] + WithoutPasswords(strings.TrimSuffix(word[1:], word[:1])) + word[:1]
	}
	for _, password := range PasswordsInAddresses(strings.Trim(word, `'"`)) {
		at := strings.LastIndex(word, password+"@")
		if at < 0 {
			at = strings.LastIndex(word, password)
		}
		if at >= 0 && !strings.HasPrefix(password, "$") {
			word = word[:at] + word[at+len(password):]
		}
	}
	return word
}

// passwordStart returns where the password begins with which a word ends, or -1.
func passwordStart(word string, before []string) int {
	previous := ""
	if len(before) > 0 {
		previous = before[len(before)-1]
	}
	name, value, isSetting := strings.Cut(word, "=")
	hasPlainName := !strings.ContainsAny(name, " /:'\"")
	followsOption := longOption.MatchString(previous) && !strings.HasPrefix(word, "-")
	switch {
	case isSetting && hasPlainName && isPassword(name, strings.Trim(value, `'"`)):
		return len(name) + 1
	case followsOption && takesPassword(previous) && isPassword(previous, strings.Trim(word, `'"`)):
		return 0
	case credentialHeader.MatchString(word):
		return len(credentialHeader.FindString(word))
	}
	for _, option := range passwordOptions() {
		from := option.start(word, previous)
		if from >= 0 && runsOneOf(option.programs, before) {
			return from
		}
	}
	return -1
}

// runsOneOf reports whether the words of a command start one of some programs, perhaps behind others such as sudo.
// A folder such as /var/lib/mysql is no program, and the options after ssh are no longer those of sshpass.
func runsOneOf(programs string, words []string) (runs bool) {
	for i, word := range words {
		folder, name := path.Split(word)
		mayBeProgram := i == 0 || folder == "" || strings.HasSuffix(folder, "bin/")
		switch {
		case name == "find" && i == 0: // as in: find . -user mysql -print
			return false
		case mayBeProgram && among(name, programs):
			runs = true
		case among(name, "ssh scp sftp rsync"):
			runs = false
		}
	}
	return runs
}

// takesPassword reports whether an option such as --password has a value, which --no-password has not.
func takesPassword(option string) bool {
	first, _, _ := strings.Cut(strings.TrimLeft(option, "-"), "-")
	return !among(first, "no ask with without") && !strings.HasSuffix(option, "-stdin")
}

// start returns where the password begins in word, or -1. previous is the word before it.
func (o passwordOption) start(word, previous string) int {
	var from int
	switch {
	case previous == o.name && !o.isAttached:
	case strings.HasPrefix(word, o.name) && len(o.name) == 2, strings.HasPrefix(word, o.name+"="):
		from = len(o.name)
	default:
		return -1
	}
	if o.afterUser == "" {
		return from
	}
	separator := strings.IndexAny(word[from:], o.afterUser)
	if separator < 0 {
		return -1
	}
	return from + separator + 1
}
