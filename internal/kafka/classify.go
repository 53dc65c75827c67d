package kafka

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Class is the kind of an error. Callers decide by it, and metrics use it as a
// label.
type Class string

// The classes. ClassNone means that there is no error.
const (
	ClassNone          Class = ""
	ClassFenced        Class = "fenced"        // another client uses this identity now
	ClassTimeout       Class = "timeout"       // no answer in time; the request may have succeeded or not
	ClassAuthorization Class = "authorization" // the authentication failed, or a permission is missing
	ClassTopicGone     Class = "topic_gone"    // the topic was deleted or never created
	ClassUnreachable   Class = "unreachable"   // no broker that could answer is reachable
	ClassTooLarge      Class = "too_large"     // the record exceeds the topic's limit
	ClassClosed        Class = "closed"        // Belfry closed the client itself
	ClassOther         Class = "other"
)

// Classes returns all classes except ClassNone.
func Classes() []Class {
	return []Class{
		ClassFenced, ClassTimeout, ClassAuthorization, ClassTopicGone,
		ClassUnreachable, ClassTooLarge, ClassClosed, ClassOther,
	}
}

// Classify returns the class of an error from any client that this package
// created.
func Classify(err error) Class {
	if err == nil {
		return ClassNone
	}
	if failed, ok := errors.AsType[*CredentialError](err); ok {
		if failed.unavailable {
			return ClassUnreachable
		}
		return ClassAuthorization
	}
	if code := new(kerr.Error); errors.As(err, &code) {
		return classOfCode(code)
	}
	var network net.Error
	switch {
	case errors.Is(err, kgo.ErrClientClosed), errors.Is(err, context.Canceled), errors.Is(err, kgo.ErrAborting):
		return ClassClosed
	case errors.Is(err, kgo.ErrRecordTimeout), errors.Is(err, kgo.ErrRecordRetries), errors.Is(err, context.DeadlineExceeded):
		return ClassTimeout
	case errors.As(err, new(*fs.PathError)), errors.As(err, new(*os.LinkError)):
		return ClassOther // an operating system error of a file also implements net.Error
	case errors.As(err, new(*kgo.ErrFirstReadEOF)), errors.Is(err, syscall.ECONNREFUSED),
		errors.Is(err, syscall.ECONNRESET), errors.Is(err, net.ErrClosed):
		return ClassUnreachable
	case errors.As(err, &network):
		if network.Timeout() {
			return ClassTimeout
		}
		return ClassUnreachable
	case kgo.IsRetryableBrokerErr(err):
		return ClassUnreachable
	}
	return ClassOther
}

// Denied reports whether a permission is missing. A failed login has the same class,
// but says nothing about what the principal may do.
func Denied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.TransactionalIDAuthorizationFailed)
}

func classOfCode(code *kerr.Error) Class {
	switch code {
	case kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidProducerIDMapping,
		kerr.TransactionCoordinatorFenced, kerr.FencedInstanceID, kerr.FencedMemberEpoch,
		kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.StaleMemberEpoch, kerr.InvalidTxnState:
		return ClassFenced
	case kerr.RequestTimedOut, kerr.NotEnoughReplicasAfterAppend, kerr.ConcurrentTransactions:
		return ClassTimeout
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed,
		kerr.TransactionalIDAuthorizationFailed, kerr.SaslAuthenticationFailed,
		kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState, kerr.SecurityDisabled:
		return ClassAuthorization
	case kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.InconsistentTopicID:
		return ClassTopicGone
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return ClassTooLarge
	case kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.BrokerNotAvailable, kerr.ReplicaNotAvailable,
		kerr.NetworkException, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator,
		kerr.NotController, kerr.NotEnoughReplicas, kerr.KafkaStorageError, kerr.PreferredLeaderNotAvailable,
		kerr.OffsetNotAvailable:
		return ClassUnreachable
	}
	return ClassOther
}

// NeedsRight adds the missing right to an error of authorization, because Kafka does not name it.
func NeedsRight(err error, right string) error {
	if !errors.Is(err, kerr.TopicAuthorizationFailed) && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return err
	}
	return fmt.Errorf("%w; this user needs the right %s", err, right)
}

// Abbreviate lists the first names for a message, and counts the others.
func Abbreviate(names []string) string {
	const named = 3
	if len(names) <= named {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:named-1], ", "), len(names)-named+1)
}
