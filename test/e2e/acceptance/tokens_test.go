package acceptance

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// rotation rotates a token through a server, which has only its own rights on Kafka. admin can write the first token.
func rotation(t *testing.T, admin *site.Site, server string) {
	holder := func(token string) *site.Site {
		return newSite(t, "BELFRY_SERVER=http://"+server, "BELFRY_TOKEN="+strings.TrimSpace(token))
	}
	root := holder(belfry(t, admin, "token", "create", "root", "--role", "admin"))
	first := holder(retry(t, root, "token", "create", "deploy", "--role", "editor", "--label", "team=shop"))
	second := holder(belfry(t, root, "token", "rotate", "deploy", "--grace", "1h"))
	retry(t, second, "members")
	belfry(t, first, "members")

	third := holder(belfry(t, root, "token", "rotate", "deploy", "--grace", "0"))
	retry(t, third, "members")
	awaitRefusal(t, second)
	require.Equal(t, 3, strings.Count(belfry(t, root, "token", "list"), "with team=shop"))

	viewer := holder(belfry(t, root, "token", "create", "dashboard", "--role", "viewer"))
	retry(t, viewer, "members")
	belfry(t, root, "token", "revoke", "dashboard")
	awaitRefusal(t, viewer)
}

func awaitRefusal(t *testing.T, holder *site.Site) {
	t.Helper()
	await(t, func() error {
		_, err := holder.Run(t.Context(), "members")
		if err == nil {
			return errors.New("the token still works")
		}
		require.ErrorContains(t, err, "the token is not valid")
		return nil
	})
}
