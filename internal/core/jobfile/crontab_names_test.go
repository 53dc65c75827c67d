package jobfile_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

func nameOfLine(t *testing.T, command string) string {
	t.Helper()
	set, err := jobfile.Parse([]jobfile.File{{Name: "db.cron", Data: []byte("0 3 * * * " + command + "\n")}})
	require.NoError(t, err, command)
	return strings.TrimPrefix(set.Jobs[0].Name, "db/")
}

// Neither the words of a name nor its hash depend on a password.
func TestCrontabNameHasNoPassword(t *testing.T) {
	for _, command := range []string{
		"mysql -u root -p@@ shop", "/usr/bin/mysqldump -p'@@ x' shop", "mysql --password=@@", "backup --password @@ all",
		"PGPASSWORD=@@ pg_dump shop", "sudo -u db mysql -p@@", "sh -c 'mysql -p@@ shop'", "sshpass -p @@ ssh -p 22 nas",
		"curl -u bob:@@ http://shop/", "psql postgres://bob:@@@db/shop", "curl 'http://a/?token=@@&b=c'",
		`curl -H "Authorization: Bearer @@" http://a/`, "redis-cli -a @@ save",
		"echo @@ | gpg --passphrase-fd 0 -c dump", "echo '@@' | docker login -u bob --password-stdin",
	} {
		name := nameOfLine(t, strings.Replace(command, "@@", "hunter22", 1))
		require.NotContains(t, name, "hunter", command)
		require.Equal(t, name, nameOfLine(t, strings.Replace(command, "@@", "swordfish7", 1)), command)
	}
}

// These are the names of release 0.12.
func TestOtherCrontabNamesStay(t *testing.T) {
	for command, want := range map[string]string{
		"/srv/backup.sh all":                                                "backup.sh-all-b72a12",
		"mysql -u root -p shop":                                             "mysql-u-root-p-shop-cd705b",
		"mysql -P3306 -p$PASSWORD shop":                                     "mysql-P3306-p-PASSWORD-shop-b7bdc7",
		"mkdir -p out && ssh -p2222 nas":                                    "mkdir-p-out-ssh-p2222-nas-a343fd",
		"find /var/lib/mysql -print":                                        "find-var-lib-mysql-print-48906c",
		"pg_dump --no-password shop":                                        "pg_dump-no-password-shop-7a6cf8",
		"restic --password-file /etc/pw backup":                             "restic-password-file-etc-pw-backup-1e23ef",
		"curl -u bob http://shop/":                                          "curl-u-bob-http-shop-01ddf5",
		"mysqldump --single-transaction --all-databases -u root -phunter22": "mysqldump-single-transaction-all-databas-4e6726",
	} {
		require.Equal(t, want, nameOfLine(t, command))
	}
}
