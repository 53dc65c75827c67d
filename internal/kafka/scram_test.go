package kafka

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
)

func TestSCRAMKeysAreKeptUntilThePasswordChanges(t *testing.T) {
	const user, password = "team=a,b", "pass\u00adword" // normalising would remove the soft hyphen
	b, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser(mechanismSCRAM512, user, password))
	require.NoError(t, err)
	defer b.Close()
	file := filepath.Join(t.TempDir(), "password")
	o := Options{Brokers: b.ListenAddrs(), Credentials: new(CredentialCache), SASL: SASL{Mechanism: "scram-sha-512", User: user, PasswordFile: file}}
	logIn := func(with string) error {
		require.NoError(t, os.WriteFile(file, []byte(with+"\n"), 0o600))
		cl, err := o.Client()
		require.NoError(t, err)
		defer cl.Close()
		return cl.Ping(t.Context())
	}

	require.NoError(t, logIn(password))
	first := o.Credentials.scram.client
	require.NoError(t, logIn(password))
	require.Same(t, first, o.Credentials.scram.client)
	require.Error(t, logIn("wrong"))
	require.NoError(t, logIn(password))
}

func TestSCRAMRefusesABrokerThatDoesNotKnowThePassword(t *testing.T) {
	m := scramMechanism{SASL{Mechanism: mechanismSCRAM256, User: "belfry", Password: "secret"}, new(scramKeys)}
	session, first, err := m.Authenticate(t.Context(), "")
	require.NoError(t, err)
	nonce := string(first[len("n,,n=belfry,r="):])
	done, _, err := session.Challenge([]byte("r=" + nonce + "more,s=c2FsdA==,i=4096"))
	require.NoError(t, err)
	require.False(t, done)
	done, _, err = session.Challenge([]byte("v=Z3Vlc3M="))
	require.Error(t, err)
	require.False(t, done)
}
