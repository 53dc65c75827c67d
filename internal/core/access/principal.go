package access

import (
	"context"
	"fmt"
	"slices"
)

// Via is how a principal reached Belfry.
type Via string

// The values of Via.
const (
	CLI  Via = "cli"  // the command line, directly on Kafka
	API  Via = "api"  // a program, or the command line with --server
	Web  Via = "web"  // a page
	File Via = "file" // the job files of a scheduler
)

// Principal is the person or program that makes a request.
type Principal struct {
	// Name is, for example, "alice@example.org", the name of a token, or
	// "user@host" for the command line on Kafka.
	Name  string `json:"name"`
	Role  Role   `json:"role"`
	Scope Scope  `json:"scope,omitzero"`
	// Grants is set if several apply. Role and Scope are then what For has made of them.
	Grants []Grant `json:"grants,omitempty"`
	// Via and From, which is a network address or empty, are for the audit log.
	Via  Via    `json:"via"`
	From string `json:"from,omitempty"`
}

// DeniedError means that the principal may not do what it requested.
type DeniedError struct {
	Principal Principal
	Needed    Role
	// Job is the requested job, if it is outside of the principal's scope.
	Job string
	// Existing says that the principal's definition of Job is within the scope, but the stored one is not.
	Existing bool
	// Worker is the requested worker, if the scope lacks some jobs of its cluster.
	Worker string
	// Limited says that the role would be sufficient without the scope.
	Limited bool
}

// Error implements error.
func (e *DeniedError) Error() string {
	if e.Job != "" && len(e.Principal.Grants) > 0 {
		return fmt.Sprintf("%s does not have the role %s for job %s. %s", e.Principal.Name, e.Needed, e.Job, e.remedy())
	}
	if e.Job != "" {
		return fmt.Sprintf("%s cannot use job %s, which is outside of its scope. %s", e.Principal.Name, e.Job, e.remedy())
	}
	if e.Worker != "" {
		return fmt.Sprintf("%s has the role %s for some jobs only, but changing worker %q needs it for all jobs of the worker's cluster", e.Principal.Name, e.Needed, e.Worker)
	}
	if e.Limited {
		return fmt.Sprintf("%s has the role %s for some jobs only, but this action needs the role %s for all jobs", e.Principal.Name, e.Principal.Role, e.Needed)
	}
	return fmt.Sprintf("%s has the role %s; this needs the role %s", e.Principal.Name, e.Principal.Role, e.Needed)
}

// remedy says what the scope asks of a job. It says nothing about the job's definition, which may be hidden.
func (e *DeniedError) remedy() string {
	switch needs := e.Principal.Scope.requirement(); {
	case e.Existing:
		return "A job with this name already exists. Choose another name, or use a token or login that covers that job"
	case needs == "":
		return "Use a token or login that covers this job"
	case e.Needed == Editor:
		return "If the job is yours, give it " + needs
	default:
		return "The scope covers only jobs with " + needs
	}
}

// May returns nil if the principal has the role, or else a *DeniedError.
func (p Principal) May(needed Role) error {
	if p.Role.Includes(needed) {
		return nil
	}
	return &DeniedError{Principal: p, Needed: needed}
}

// MayTimers is like May, for a request about the timers of a job.
func (p Principal) MayTimers(needed Role, job string) error {
	switch {
	case p.Role != Timers:
		return p.May(needed)
	case !slices.Contains(p.Scope.Timers, job):
		return &DeniedError{Principal: p, Needed: needed, Job: job}
	}
	return nil
}

// MayWith returns nil if the principal has the role and its scope covers the
// job, or else a *DeniedError.
func (p Principal) MayWith(needed Role, job, cluster string, labels map[string]string) error {
	p = p.For(needed)
	if err := p.May(needed); err != nil {
		return err
	}
	if !p.Scope.Covers(cluster, labels) {
		return &DeniedError{Principal: p, Needed: needed, Job: job}
	}
	return nil
}

// MayAll returns nil if the principal has the role without a scope, or else a
// *DeniedError.
func (p Principal) MayAll(needed Role) error {
	p = p.For(needed)
	if err := p.May(needed); err != nil {
		return err
	}
	if !p.Scope.Whole() {
		return &DeniedError{Principal: p, Needed: needed, Limited: true}
	}
	return nil
}

// principalKey is the context key of the principal.
type principalKey struct{}

// With returns a context that carries a principal.
func With(ctx context.Context, p Principal) context.Context {
	return context.WithValue(ctx, principalKey{}, p)
}

// Of returns the principal in the context, or else the zero Principal, which
// may do nothing.
func Of(ctx context.Context) Principal {
	p, _ := ctx.Value(principalKey{}).(Principal)
	return p
}
