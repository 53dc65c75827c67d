package kafka

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/xdg-go/scram"
)

// scramMechanism logs in with SCRAM. It replaces franz-go's, which derives its keys from the password for each
// connection. That takes several milliseconds, and a change of a job opens a dozen connections.
type scramMechanism struct {
	login SASL
	keys  *scramKeys
}

// Name implements sasl.Mechanism.
func (m scramMechanism) Name() string { return strings.ToUpper(m.login.Mechanism) }

// Authenticate implements sasl.Mechanism.
func (m scramMechanism) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	password, err := m.login.password() // the file may have changed
	if err != nil {
		return nil, nil, err
	}
	if password == "" {
		return nil, nil, fmt.Errorf("SASL %s needs a user and a password", m.Name())
	}
	client, err := m.keys.clientOf(scramUser{m.Name(), m.login.User, password})
	if err != nil {
		return nil, nil, err
	}
	conversation := client.NewConversation()
	first, err := conversation.Step("")
	return scramSession{conversation}, []byte(first), err
}

type scramSession struct{ conversation *scram.ClientConversation }

// Challenge implements sasl.Session. A login only succeeds if the broker proves that it knows the password too.
func (s scramSession) Challenge(fromBroker []byte) (done bool, response []byte, err error) {
	next, err := s.conversation.Step(string(fromBroker))
	if err != nil {
		return false, nil, fmt.Errorf("SCRAM: %w", err)
	}
	return s.conversation.Valid(), []byte(next), nil
}

type scramUser struct{ mechanism, name, password string }

// scramKeys keeps the client of the latest user, which remembers the keys for each salt. Kafka has one salt for a password.
type scramKeys struct {
	mu     sync.Mutex
	user   scramUser
	client *scram.Client
}

func (k *scramKeys) clientOf(user scramUser) (*scram.Client, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client != nil && k.user == user {
		return k.client, nil
	}
	hash := scram.SHA256
	if user.mechanism == mechanismSCRAM512 {
		hash = scram.SHA512
	}
	client, err := hash.NewClientUnprepped(user.name, user.password, "") // Kafka does not normalise passwords
	if err != nil {
		return nil, fmt.Errorf("SCRAM: %w", err)
	}
	k.user, k.client = user, client
	return client, nil
}
