package join

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Refusal turns an error of Kafka that means that the join file f no longer works into one that says why, and how to
// get a new file. It returns nil for any other error, and if f is nil.
func Refusal(f *host.File, err error) error {
	if f == nil {
		return nil
	}
	at := strings.Join(f.Brokers, ", ")
	replace := "For a new file, run this on the Belfry server: " + host.ReplaceCommand(f.Name, f.Cluster)
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("the server at %s is not the one that the join file of host %s trusts, so no credentials were sent: %s\n%s", at, f.Name, err.Error(), replace)
	case kafka.CertificateRefused(err):
		return fmt.Errorf("%s refuses the join file: host %s was removed, or its join file was replaced\n%s", at, f.Name, replace)
	case kafka.Classify(err) != kafka.ClassAuthorization:
		return nil
	case f.Trusts != "": // up gives the reason
		return fmt.Errorf("%s refuses the join file: %s", at, err.Error())
	}
	return fmt.Errorf("%s refuses the join file: host %s was removed, has a newer join file, or belongs to another Kafka: %s\n%s", at, f.Name, err.Error(), replace)
}
