package recipes

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// startPostgres starts a server with the database shop, and writes the env file for it.
func (m *machine) startPostgres() {
	m.t.Helper()
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	require.NotEmpty(m.t, servers, "install the package postgresql")
	as := servers[0] + "/"
	m.write("pg/password", "correct-horse-9")
	if os.Geteuid() == 0 { // the server refuses to run as root
		m.sh("chown -R postgres pg")
		as = "setpriv --reuid postgres --regid postgres --clear-groups " + as
	}
	m.sh(as + "initdb -D pg/data -U shop -A scram-sha-256 --pwfile pg/password --no-sync")
	m.sh(as + `pg_ctl -D pg/data -l pg/log -o "-k /srv/pg -c listen_addresses=" -w start`)
	m.t.Cleanup(func() { m.sh(as + "pg_ctl -D pg/data -m immediate stop") })
	m.write("backup/postgres.env", "PGHOST=/srv/pg\nPGUSER=shop\nPGPASSWORD=correct-horse-9\n")
	m.sh(withPostgres + `createdb shop; psql shop -c 'CREATE TABLE orders AS SELECT generate_series(1, 42) AS id'`)
}

const withPostgres = "export PGHOST=/srv/pg PGUSER=shop PGPASSWORD=correct-horse-9; "

func TestPostgres(t *testing.T) {
	m := newMachine(t, "pg_dump", "pg_dump")
	m.startPostgres()
	m.requireSuccess("dump")
	require.Contains(t, m.requireSuccess("restore-test", "--ignore-needs"), "\n42\n")

	good := m.sh("cksum backup/shop.sql.gz")
	m.sh("sed -i s/correct-horse-9/wrong-horse-9/ backup/postgres.env")
	m.requireFailure("dump", "line 1: pg_dump exited with 1.*password authentication failed")
	require.Equal(t, good, m.sh("cksum backup/shop.sql.gz"))

	m.sh("sed -i s/wrong-horse-9/correct-horse-9/ backup/postgres.env; gzip </dev/null >backup/shop.sql.gz")
	m.requireFailure("restore-test", `relation "orders" does not exist`, "--ignore-needs")
	require.NotContains(t, m.sh(withPostgres+"psql -l"), "restore_test")
}

func TestFirstJobOfTheReadme(t *testing.T) {
	m := newMachine(t, "pg_dump", "pg_dump")
	m.startPostgres()
	m.apply("defaults: {working_dir: /srv/backup, env_file: /srv/backup/postgres.env, retry_backoff: {initial: 1s}}\n" + repo.CodeBlock(t, "README.md", "pg_dump"))
	m.requireSuccess("backup")
	m.sh("sed -i s/correct-horse-9/wrong-horse-9/ backup/postgres.env")
	m.requireFailure("backup", "line 1: pg_dump exited with 1")
}

func TestRestic(t *testing.T) {
	const withRestic = "set -a; . backup/restic.env; "
	m := newMachine(t, "restic backup", "restic")
	m.write("backup/restic.env", "RESTIC_REPOSITORY=/srv/repository\nRESTIC_PASSWORD=correct-horse-9\n")
	m.write("shop/orders.csv", "1,42\n")
	m.sh(withRestic + "restic init")
	m.requireSuccess("restic")
	require.Equal(t, "1,42", m.sh(withRestic+"restic --quiet dump latest /srv/shop/orders.csv"))

	m.sh("truncate -s 500G shop/large")
	// restic writes its lock a moment before it registers it for removal. It has done both when it reads the files.
	m.cancelWhen("restic", "the backup under its lock", `[ -n "$(ls repository/locks)" ] && ls -l /proc/[0-9]*/fd 2>/dev/null | grep -q /shop/large`)
	require.Empty(t, m.sh("ls repository/locks"))

	m.sh("sed -i s/correct-horse-9/wrong-horse-9/ backup/restic.env")
	m.requireFailure("restic", "wrong password or no key found")
}

func TestLogrotateRestartsNginx(t *testing.T) {
	const (
		nginx   = "/usr/sbin/nginx -e /srv/logs/error.log -c /srv/logs/nginx.conf"
		request = "curl -s --unix-socket /srv/logs/nginx.sock http://shop/"
	)
	m := newMachine(t, "logrotate", "/usr/sbin/logrotate", "/usr/sbin/nginx", "curl")
	m.write("logs/nginx.conf", `pid /srv/logs/nginx.pid; events {}
http {
  client_body_temp_path /srv/logs/t; proxy_temp_path /srv/logs/t; fastcgi_temp_path /srv/logs/t; uwsgi_temp_path /srv/logs/t; scgi_temp_path /srv/logs/t;
  access_log /srv/logs/access.log;
  server { listen unix:/srv/logs/nginx.sock; return 200 open; }
}`)
	m.write("logs/logrotate.conf", "/srv/logs/access.log {\nsize 1\nrotate 1\npostrotate\n"+
		nginx+" -s stop; while [ -e /srv/logs/nginx.sock ]; do sleep 0.1; done; "+nginx+"\nendscript\n}\n")
	m.sh(nginx + " >/dev/null 2>&1; " + request)
	t.Cleanup(func() { m.sh(nginx + " -s stop") })
	m.await("the line in the log", "[ -s logs/access.log ]")
	require.Contains(t, m.requireSuccess("logrotate"), "left a daemon running (nginx)")
	require.FileExists(t, m.srv+"/logs/access.log.1")

	m.write("logs/logrotate.conf", "/srv/logs/missing.log {\nsize 1\n}\n")
	m.requireFailure("logrotate", "missing.log failed: No such file")

	require.NoError(t, m.up.Leave(patience))
	require.Equal(t, "open", m.sh(request))
}

func TestGitGC(t *testing.T) {
	m := newMachine(t, "gc --auto", "git")
	const twoPacks = `for i in 1 2; do
		git -C work -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m $i
		git -C work push -q /srv/git/shop.git HEAD:refs/heads/main
		git -C git/shop.git repack -q
	done`
	const packs = "ls git/shop.git/objects/pack/*.pack | wc -l"
	m.sh("git init -q work; git init -q --bare git/shop.git; git -C git/shop.git config gc.autoPackLimit 1; git -C git/shop.git config receive.autogc false")
	m.sh(twoPacks)
	require.Equal(t, "2", m.sh(packs))
	m.requireSuccess("git-gc")
	require.Equal(t, "1", m.sh(packs))

	m.sh("mkdir git/broken.git; " + twoPacks)
	m.requireFailure("git-gc", "line 2: git gc exited with 128.*not a git repository")
	require.Equal(t, "1", m.sh(packs))
}

func TestDjango(t *testing.T) {
	m := newMachine(t, "clearsessions", "django-admin")
	const manage = "cd django; venv/bin/python manage.py "
	const sessions = manage + `shell -c "from django.contrib.sessions.models import Session as S; `
	m.sh("mkdir django; django-admin startproject shop django; /usr/bin/python3 -m venv --without-pip --system-site-packages django/venv")
	m.requireFailure("clear-sessions", "no such table: django_session")

	m.sh(manage + "migrate")
	m.sh(sessions + `S.objects.create(session_key='old', expire_date='2001-01-01T00:00Z')"`)
	m.requireSuccess("clear-sessions")
	require.Equal(t, "0", m.sh(sessions+`print(S.objects.count())"`))

	m.sh(`echo 'print("connecting"); open("/srv/hangs", "w"); import time; time.sleep(600)' >>django/shop/settings.py`)
	output := m.cancelWhen("clear-sessions", "the hang", "[ -e hangs ]")
	require.Contains(t, output, "connecting\n")
	require.Regexp(t, `settings.py", line \d+`, output)
}

// artisan is the smallest Laravel application with a task in the background.
const artisan = `<?php
require 'Illuminate/autoload.php';
class Kernel extends Illuminate\Foundation\Console\Kernel {
    protected function schedule(Illuminate\Console\Scheduling\Schedule $schedule) {
        $schedule->exec('sh -c "until [ -e /srv/go ]; do sleep 0.1; done; touch /srv/sent"')->everyMinute()->runInBackground();
    }
}
define('ARTISAN_BINARY', 'artisan');
$app = new Illuminate\Foundation\Application(__DIR__);
$app->singleton(Illuminate\Contracts\Console\Kernel::class, Kernel::class);
$app->singleton(Illuminate\Contracts\Debug\ExceptionHandler::class, Illuminate\Foundation\Exceptions\Handler::class);
exit($app->make(Illuminate\Contracts\Console\Kernel::class)->handle(new Symfony\Component\Console\Input\ArgvInput, new Symfony\Component\Console\Output\ConsoleOutput));
`

func TestLaravel(t *testing.T) {
	m := newMachine(t, "artisan", "php")
	t.Cleanup(func() { m.write("go", "") })
	m.write("laravel/artisan", artisan)
	m.write("laravel/config/app.php", `<?php return ['timezone' => 'UTC', 'providers' => [Illuminate\Cache\CacheServiceProvider::class,
		Illuminate\Filesystem\FilesystemServiceProvider::class, Illuminate\Queue\QueueServiceProvider::class,
		Illuminate\Database\DatabaseServiceProvider::class, Illuminate\Foundation\Providers\ConsoleSupportServiceProvider::class]];`)
	m.write("laravel/config/cache.php", `<?php return ['default' => 'array', 'stores' => ['array' => ['driver' => 'array']]];`)
	m.sh("mkdir -p laravel/bootstrap/cache laravel/storage/framework laravel/app")
	m.requireSuccess("laravel")
	m.write("go", "")
	m.await("the task in the background", "[ -e sent ]")

	m.write("laravel/artisan", "<?php require 'vendor/autoload.php';")
	m.requireFailure("laravel", "Failed opening required 'vendor/autoload.php'")
}
