package notify

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/egress"
)

func TestNoPartOfAnAddressIsPassedOn(t *testing.T) {
	for _, c := range []struct{ address, answer, want string }{
		{"https://chat.example/hooks/x7Kq2mPz9wAb", "Cannot POST /hooks/x7Kq2mPz9wAb", "Cannot POST ***"},
		{"https://chat.example/h/k9", "no hook k9 in k99, see &#x2F;K9 or %2Fk9", "no hook *** in k99, see &#x2F;*** or ***"},
		{"https://chat.example/bot12:AbC/send", "token AbC is revoked", "token *** is revoked"},
		{"https://chat.example/?t=a%2Bb&z7", `{"t":"a+b","z7":""}`, `{"***":"***+***","***":""}`},
		{"https://x7kq.chat.example/", "lookup x7kq.chat.example: no such host", "lookup ***: no such host"},
	} {
		address, err := url.Parse(c.address)
		require.NoError(t, err)
		require.Equal(t, c.want, (&Target{URL: address}).mask(c.answer, egress.Proxy{}))
	}
}
