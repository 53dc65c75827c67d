package deploy

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestChartLogsInWithTokens checks that every pod gets the settings of each mechanism,
// and may reach the issuer of its credentials.
func TestChartLogsInWithTokens(t *testing.T) {
	const oauth = "kafka.tls.enabled=true,kafka.sasl.mechanism=OAUTHBEARER,kafka.sasl.existingSecret=s,"
	for name, c := range map[string]struct {
		values, port string
		each, never  []string
	}{
		"client credentials": {
			values: oauth + "kafka.sasl.oauth.tokenUrl=https://login.example.org:8443/token,kafka.sasl.oauth.clientId=c,kafka.sasl.oauth.scopes={a,b}," +
				"kafka.sasl.oauth.audience=k,kafka.sasl.oauth.privateCA=true,kafka.requestTimeout=30s,kafka.connectTimeout=5s,kafka.compression=none,kafka.maxRequestBytes=1046528",
			port: "8443",
			each: []string{
				`OAUTH_TOKEN_URL, value: "https://login.example.org:8443/token"`, `OAUTH_CLIENT_ID, value: "c"`, `OAUTH_SCOPES, value: "a,b"`,
				`OAUTH_AUDIENCE, value: "k"`, "sasl/client-secret", "sasl/ca.crt", "secretName: s,", `REQUEST_TIMEOUT, value: "30s"`, `CONNECT_TIMEOUT, value: "5s"`,
				`COMPRESSION, value: "none"`,
				`MAX_REQUEST_BYTES, value: "1046528"`,
			},
			never: []string{"SASL_USER", "OAUTH_TOKEN_FILE"},
		},
		"token": {
			values: oauth + "kafka.sasl.oauth.extensions={a=1,b=2}", port: "9096",
			each:  []string{"sasl/token", `OAUTH_EXTENSIONS, value: "a=1,b=2"`},
			never: []string{"SASL_USER", "OAUTH_CLIENT"},
		},
		"IAM": {
			values: "kafka.tls.enabled=true,kafka.sasl.mechanism=AWS_MSK_IAM,serviceAccountName=msk", port: "80",
			each:  []string{"value: AWS_MSK_IAM", `serviceAccountName: "msk"`},
			never: []string{"SASL_USER", "kafka-sasl"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := render(t, "helm/belfry", "--set", c.values+",networkPolicy.serverPorts={1}")
			require.NoError(t, err, out)
			pods := strings.Count(out, "BELFRY_BROKERS")
			require.Positive(t, pods)
			for _, text := range c.each {
				require.Equal(t, pods, strings.Count(out, text), text)
			}
			for _, text := range c.never {
				require.NotContains(t, out, text)
			}
			require.Contains(t, out, "{port: "+c.port+", protocol: TCP}")
		})
	}
	for values, want := range map[string]string{
		"kafka.sasl.mechanism=AWS_MSK_IAM":                        "Enable TLS",
		"kafka.tls.enabled=true,kafka.sasl.mechanism=OAUTHBEARER": "needs kafka.sasl.existingSecret",
		oauth + "kafka.sasl.oauth.clientId=c":                     "both kafka.sasl.oauth.tokenUrl and clientId",
	} {
		out, err := render(t, "helm/belfry", "--set", values)
		require.Error(t, err, out)
		require.Contains(t, out, want)
	}
}
