package topic

import (
	"errors"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
)

// EncodeAudit returns the value of a record in the audit topic.
func EncodeAudit(r audit.Record) ([]byte, error) {
	r.V, r.By, r.From = Version, cut(r.By, maxWho), cut(r.From, maxWho)
	return encode(r)
}

// DecodeAudit reads a record in the audit topic.
func DecodeAudit(value []byte) (audit.Record, error) {
	var r audit.Record
	if err := decode(value, &r, &r.V); err != nil {
		return audit.Record{}, err
	}
	if r.ID == "" || r.By == "" || r.Action == "" {
		return audit.Record{}, errors.New("audit record without an ID, an action or an author")
	}
	var b bounds
	b.checkAuditRecord(&r)
	if err := within(&b, value, &r); err != nil {
		return audit.Record{}, err
	}
	return r, nil
}

// EncodeToken returns the value of a record in the access topic.
func EncodeToken(t access.Token) ([]byte, error) {
	t.V, t.MadeBy = Version, cut(t.MadeBy, maxWho)
	return encode(t)
}

// DecodeToken reads a record in the access topic.
func DecodeToken(value []byte) (access.Token, error) {
	var t access.Token
	if err := decode(value, &t, &t.V); err != nil {
		return access.Token{}, err
	}
	if t.ID == "" || t.Name == "" || t.Hash == "" {
		return access.Token{}, errors.New("token without an ID, a name or a hash")
	}
	var b bounds
	b.checkAccessToken(&t)
	if err := within(&b, value, &t); err != nil {
		return access.Token{}, err
	}
	return t, nil
}
