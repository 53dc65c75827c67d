package acl

import (
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Admin manages ACLs and users. It does not close its client.
type Admin struct {
	cl    *kgo.Client
	adm   *kadm.Client
	names topic.Names
}

// NewAdmin returns an Admin for the installation with these names.
func NewAdmin(cl *kgo.Client, names topic.Names) *Admin {
	return &Admin{cl: cl, adm: kadm.NewClient(cl), names: names}
}
