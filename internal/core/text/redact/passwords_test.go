package redact_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/text/redact"
)

func TestAValueIsAPasswordIfItsNameSuggestsOne(t *testing.T) {
	for _, entry := range []string{
		"DB_PASSWORD=hunter2", "PGPASSWORD=postgres", "MYSQL_PWD=hunter2", "SMTP_PASS=hunter2", "db_password=123456",
		"BORG_PASSPHRASE=correct horse battery", "GITHUB_TOKEN=ghp_abc", "CLIENT_SECRET=hunter2", "API_KEY=abcd", "ID_TOKEN=hunter2",
		"APP_KEY=base64:2fl+Ktvkfl+Fuz4Qp/A75G2RTiWVA", "AWS_SECRET_ACCESS_KEY=/JalrXUtnFEMI/K7MDENG/bPxRfiCY", "SECRET_KEY_BASE=9f86d081884c",
		"DB_PASSWORD_2=hunter", "DB_PASSWORD_PROD=hunter", "TOKEN_GITHUB=ghp_x1", "STRIPE_KEY=sk_test_madeUp0123456789abcd", "FILE_STORE_PASSWORD=hunter2",
	} {
		name, value, _ := strings.Cut(entry, "=")
		require.Equal(t, []string{value}, redact.Passwords(name, value), entry)
	}
}

func TestSettingsAreNoPasswords(t *testing.T) {
	for _, entry := range []string{
		"PASSWORD_MIN_LENGTH=8", "PASSWORD_MAX_LENGTH=1024", "TOKEN_ENABLED=true", "REDIS_PASSWORD=null", "MYSQL_ALLOW_EMPTY_PASSWORD=True",
		"TOKEN_TTL=3600s", "MAX_TOKEN=1000000", "MAX_TOKENS=4096", "TOKEN_TYPE=Bearer", "PASSWORD_HASHER=argon2id", "PASSWORD_CHECK=strict",
		"RESTIC_PASSWORD_FILE=restic.pw", "PGPASSFILE=/etc/pgpass", "GOOGLE_APPLICATION_CREDENTIALS=/etc/Shop/key.json", "PRIVATE_KEY=~/.ssh/id_ed25519",
		"SECRET_NAME=prod-db-2", "AWS_ACCESS_KEY_ID=MADEUP0123456789ABCD", "TOKEN_URL=https://example.org:8443/token?user=a@example.org",
		"SORT_KEY=created_at", "S3_KEY=backups/2027/shop.sql.gz", "PUBLIC_KEY=madeUp0123456789abcd", "BYPASS=cache", "PWD=/srv/shop",
		"PROXY_PASS=http://backend", "KEYBOARD=de-latin1", "DB_PASSWORD=", "REPO=ssh://git@example.org/shop", "URL=https://example.org/@shop",
		"PASSWORD_CHANGED_AT=2027-01-05", "TOKEN_CACHE=redis-main", "PASSWORD_RESET_LINK=https://example.org/v2/reset",
		"DSN=host=db user=app sslmode=require", "IMAGE=shop:1.2@sha256:9f86d081884c7d65", "=value",
	} {
		name, value, _ := strings.Cut(entry, "=")
		require.Empty(t, redact.Passwords(name, value), entry)
	}
}

func TestPasswordsInAddresses(t *testing.T) {
	for address, want := range map[string][]string{
		"postgres://app:hunter2@db:5432/shop?user=a@b":        {"hunter2"},
		"postgres://app:p%40ss%2Fword@db/shop":                {"p%40ss%2Fword", "p@ss/word"},
		"mysql://app:p@ss#word@db/shop":                       {"p@ss#word"},
		"amqp://app:pass/word@mq":                             {"pass/word"},
		"redis://:first@one,redis://:second@two":              {"first", "second"},
		"rest:https://app:hunter2@backup/":                    {"hunter2"},
		"https://madeUp0123456789abcd@example.org/shop.git":   {"madeUp0123456789abcd"},
		"app:hunter2@tcp(db:3306)/shop":                       {"hunter2"},
		"jdbc:postgresql://db/shop?password=a%26b1&ssl=true":  {"a%26b1", "a&b1"},
		"host=db password=a&b12 user=app":                     {"a&b12"},
		`host=db password = 'it\'s mine' user=app`:            {"it's mine"},
		"Server=db;User Id=app;Password=two words;Encrypt=no": {"two words"},
		"Driver={ODBC};Pwd={a;b12};Server=db":                 {"a;b12"},
		"AccountName=shop;AccountKey=bWFkZSB1cA==;Suffix=net": {"bWFkZSB1cA=="},
		"-Xmx1g -Djavax.net.ssl.keyStorePassword=hunter2":     {"hunter2"},
	} {
		require.Equal(t, want, redact.Passwords("ADDRESS", address), address)
	}
}
