package acceptance

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/op"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// counterparts are the services around an installation, all on loopback.
type counterparts struct {
	// dir has the jobs, the settings and the secrets that name them, and their logs.
	dir              string
	proxy, collector string
	shop, provider   *httptest.Server
	stopCollector    func()
}

func startCounterparts(t *testing.T) *counterparts {
	programs := need(t, "BELFRY_TEST_INTEGRATIONS", "otel-proxy")
	c := &counterparts{dir: t.TempDir(), provider: startProvider(t)}
	c.startShop(t)

	address := site.FreeAddress(t)
	_, port, _ := strings.Cut(address, ":")
	c.write(t, "tinyproxy.conf", fmt.Sprintf("Listen 127.0.0.1\nPort %s\nTimeout 600\nBasicAuth belfry hush\nLogLevel Connect\n", port))
	c.startProgram(t, address, "tinyproxy", "-d", "-c", c.path("tinyproxy.conf"))
	c.proxy = "http://belfry:hush@" + address

	address = site.FreeAddress(t)
	c.stopCollector = c.startProgram(t, address, filepath.Join(programs, "receiver"), address)
	c.collector = "http://" + address

	jobs, err := os.ReadFile("testdata/integrations.yaml")
	require.NoError(t, err)
	c.write(t, "jobs.yaml", strings.NewReplacer(
		"%SHOP%", c.shop.URL, "%PROVIDER%", c.provider.URL, "%COLLECTOR%", c.collector,
		"%PYTHON%", filepath.Join(programs, "venv/bin/python"), "%SCRIPT%", repo.Path(t, "test/e2e/acceptance/testdata/traced.py"),
	).Replace(string(jobs)))
	c.write(t, "client", "verysecret") // of the provider's client sid1
	c.write(t, "policy.yaml", "addresses: [127.0.0.1]\ntopics: [orders]\n")
	c.write(t, "targets.yaml", fmt.Sprintf("proxy: %s\nallow: [127.0.0.1]\ntargets: {shop: {kind: webhook, url: '%s/notices', ca_file: ca.pem}}\n", c.proxy, c.shop.URL))
	return c
}

// workerEnv returns the settings of a worker that uses the counterparts.
func (c *counterparts) workerEnv() []string {
	return []string{
		"BELFRY_SECRETS_DIR=" + c.dir, "BELFRY_POLICY=" + c.path("policy.yaml"),
		"BELFRY_CALL_CA=" + c.path("ca.pem"), "BELFRY_CALL_PROXY=" + c.proxy,
		"BELFRY_LOG_OUTPUT=true", "BELFRY_TRACES=true", "OTEL_EXPORTER_OTLP_ENDPOINT=" + c.collector, "OTEL_BSP_SCHEDULE_DELAY=100",
	}
}

func (c *counterparts) path(name string) string { return filepath.Join(c.dir, name) }

func (c *counterparts) write(t *testing.T, name, text string) {
	require.NoError(t, os.WriteFile(c.path(name), []byte(text), 0o600))
}

// startProgram waits until a program listens at address. Its output goes to NAME.log.
func (c *counterparts) startProgram(t *testing.T, address, program string, args ...string) (stop func()) {
	log, err := os.Create(c.path(filepath.Base(program) + ".log"))
	require.NoError(t, err)
	cmd := exec.Command(program, args...)
	cmd.Stdout, cmd.Stderr = log, log
	require.NoError(t, cmd.Start())
	require.NoError(t, log.Close())
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	t.Cleanup(stop)
	await(t, func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return stop
}

// startProvider starts Zitadel's OIDC provider.
func startProvider(t *testing.T) *httptest.Server {
	server := httptest.NewUnstartedServer(nil)
	issuer := "http://" + server.Listener.Addr().String()
	provider, err := op.NewProvider(&op.Config{CryptoKey: [32]byte{1}}, storage.NewStorage(storage.NewUserStore(issuer)), op.StaticIssuer(issuer), op.WithAllowInsecure())
	require.NoError(t, err)
	server.Config.Handler = provider
	server.Start()
	t.Cleanup(server.Close)
	return server
}

// startShop starts a service that answers with what it has got.
func (c *counterparts) startShop(t *testing.T) {
	certificate, roots := site.ClientCertificate(t)
	c.shop = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := httputil.DumpRequest(r, true)
		_, _ = fmt.Fprintf(w, "%s\nverified certificates: %d", request, len(r.TLS.VerifiedChains))
	}))
	c.shop.TLS = &tls.Config{ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: roots}
	c.shop.StartTLS()
	t.Cleanup(c.shop.Close)
	c.write(t, "cert", certificate)
	c.write(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.shop.Certificate().Raw})))
}
