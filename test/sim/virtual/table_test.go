//go:build synctests

package virtual

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type errs = []*kerr.Error

// kind is a kind of request, with the errors that the protocol allows for it. They come from the
// comments of package kmsg and from Kafka's response classes.
//
// Every kind also gets UNKNOWN_SERVER_ERROR and a closed connection. A kind that writes gets both after
// the broker has acted too, and also arrives late.
type kind struct {
	key    kmsg.Key
	writes bool
	// only is the one version of Kafka to which clients send this kind, or empty.
	only version
	// instead contains the errors with which a broker refuses the request, and after those that it
	// can return although the request has taken effect.
	instead, after errs
}

// table returns every kind of request that Belfry's processes send.
func table() []kind {
	var (
		// A partition's leader has changed, or has lost its disk.
		leader = errs{kerr.NotLeaderForPartition, kerr.UnknownTopicOrPartition, kerr.KafkaStorageError, kerr.TopicAuthorizationFailed}
		// The client and the broker know different elections.
		epoch = errs{kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch}
		// A coordinator has moved, or has not loaded its state yet.
		coordinator = errs{kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress}
		// A coordinator has written its record, but has lost its partition or the replicas' answers.
		unconfirmed = errs{kerr.NotCoordinator, kerr.CoordinatorNotAvailable}

		group    = slices.Concat(coordinator, errs{kerr.GroupAuthorizationFailed, kerr.InvalidGroupID})
		member   = errs{kerr.UnknownMemberID, kerr.FencedInstanceID, kerr.IllegalGeneration, kerr.RebalanceInProgress}
		offsets  = errs{kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed, kerr.OffsetMetadataTooLarge, kerr.InvalidCommitOffsetSize}
		producer = errs{kerr.TransactionalIDAuthorizationFailed, kerr.InvalidProducerIDMapping, kerr.InvalidProducerEpoch, kerr.InvalidTxnState}

		transaction = slices.Concat(coordinator, producer, errs{kerr.ProducerFenced, kerr.ConcurrentTransactions, kerr.InvalidRequest})
	)
	return []kind{
		// Connecting and finding brokers.
		{key: kmsg.ApiVersions, instead: errs{kerr.InvalidRequest}}, // Kafka 3.9 itself answers UNSUPPORTED_VERSION
		{key: kmsg.Metadata, instead: errs{
			kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed, kerr.InvalidTopicException,
			kerr.LeaderNotAvailable, kerr.ListenerNotFound, kerr.ReplicaNotAvailable, kerr.RebootstrapRequired,
		}},
		{key: kmsg.FindCoordinator, instead: errs{
			kerr.CoordinatorNotAvailable, kerr.GroupAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed, kerr.InvalidRequest,
		}},

		// Writing and reading.
		{
			key: kmsg.Produce, writes: true,
			instead: slices.Concat(leader, producer, coordinator, errs{
				kerr.UnknownTopicID, kerr.NotEnoughReplicas, kerr.RequestTimedOut, kerr.NetworkException,
				kerr.UnknownProducerID, kerr.OutOfOrderSequenceNumber, kerr.ConcurrentTransactions, kerr.TransactionAbortable,
				kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.CorruptMessage, kerr.InvalidRecord, kerr.InvalidTimestamp,
				kerr.UnsupportedForMessageFormat, kerr.InvalidRequiredAcks, kerr.InvalidTopicException, kerr.ClusterAuthorizationFailed,
			}),
			after: errs{
				kerr.RequestTimedOut, kerr.NotEnoughReplicasAfterAppend, kerr.NotLeaderForPartition, kerr.UnknownTopicOrPartition,
				kerr.KafkaStorageError, kerr.DuplicateSequenceNumber,
			},
		},
		{key: kmsg.Fetch, instead: slices.Concat(leader, epoch, errs{
			kerr.OffsetOutOfRange, kerr.OffsetNotAvailable, kerr.ReplicaNotAvailable, kerr.UnknownTopicID, kerr.InconsistentTopicID,
			kerr.CorruptMessage, kerr.UnsupportedCompressionType, kerr.UnsupportedVersion,
			kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError,
		})},
		{key: kmsg.ListOffsets, instead: slices.Concat(leader, epoch, errs{
			kerr.OffsetNotAvailable, kerr.LeaderNotAvailable, kerr.ReplicaNotAvailable, kerr.RequestTimedOut,
			kerr.UnsupportedForMessageFormat, kerr.InvalidRequest,
		})},
		{key: kmsg.OffsetForLeaderEpoch, instead: slices.Concat(leader, epoch)},

		// Transactions.
		{
			key: kmsg.InitProducerID, writes: true,
			instead: slices.Concat(coordinator, errs{
				kerr.ConcurrentTransactions, kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidTransactionTimeout,
				kerr.TransactionalIDAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.InvalidRequest,
			}),
			after: slices.Concat(unconfirmed, errs{kerr.ConcurrentTransactions}),
		},
		{
			key: kmsg.AddPartitionsToTxn, writes: true, only: kafka3,
			instead: slices.Concat(transaction, errs{kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed, kerr.OperationNotAttempted}),
			after:   unconfirmed,
		},
		{
			key: kmsg.AddOffsetsToTxn, writes: true, only: kafka3,
			instead: slices.Concat(transaction, errs{kerr.GroupAuthorizationFailed}),
			after:   unconfirmed,
		},
		{
			key: kmsg.TxnOffsetCommit, writes: true,
			instead: slices.Concat(group, member, offsets, producer, errs{
				kerr.ConcurrentTransactions, kerr.TransactionAbortable, kerr.UnsupportedForMessageFormat,
			}),
			after: slices.Concat(unconfirmed, errs{kerr.RequestTimedOut}),
		},
		{
			key: kmsg.EndTxn, writes: true,
			instead: slices.Concat(transaction, errs{kerr.TransactionAbortable}),
			// The coordinator checks the producer again when it has logged its decision.
			after: slices.Concat(unconfirmed, errs{kerr.CoordinatorLoadInProgress, kerr.ConcurrentTransactions, kerr.ProducerFenced, kerr.InvalidProducerIDMapping}),
		},

		// Consumer groups.
		{
			key: kmsg.JoinGroup, writes: true,
			instead: slices.Concat(group, errs{
				kerr.UnknownMemberID, kerr.FencedInstanceID, kerr.RebalanceInProgress, kerr.MemberIDRequired,
				kerr.InvalidSessionTimeout, kerr.InconsistentGroupProtocol, kerr.GroupMaxSizeReached,
			}),
			after: unconfirmed,
		},
		{
			key: kmsg.SyncGroup, writes: true,
			instead: slices.Concat(group, member, errs{kerr.InconsistentGroupProtocol}),
			after:   slices.Concat(unconfirmed, errs{kerr.RebalanceInProgress}),
		},
		{key: kmsg.Heartbeat, writes: true, instead: slices.Concat(group, member), after: errs{kerr.RebalanceInProgress}},
		{key: kmsg.LeaveGroup, writes: true, instead: slices.Concat(group, errs{kerr.UnknownMemberID, kerr.FencedInstanceID}), after: unconfirmed},
		{
			key: kmsg.OffsetCommit, writes: true,
			instead: slices.Concat(group, member, offsets),
			after:   slices.Concat(unconfirmed, errs{kerr.RequestTimedOut}),
		},
		{key: kmsg.OffsetFetch, instead: slices.Concat(group, errs{kerr.UnstableOffsetCommit, kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed})},

		// Administration.
		{key: kmsg.DescribeLogDirs, instead: errs{kerr.KafkaStorageError, kerr.ClusterAuthorizationFailed}},
		{key: kmsg.DescribeGroups, instead: slices.Concat(group, errs{kerr.GroupIDNotFound})},
		{key: kmsg.DescribeConfigs, instead: errs{
			kerr.UnknownTopicOrPartition, kerr.InvalidTopicException, kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.InvalidRequest,
		}},
		{
			key: kmsg.CreateTopics, writes: true,
			instead: errs{
				kerr.NotController, kerr.TopicAlreadyExists, kerr.ThrottlingQuotaExceeded, kerr.PolicyViolation, kerr.TopicAuthorizationFailed,
				kerr.InvalidTopicException, kerr.InvalidPartitions, kerr.InvalidReplicationFactor, kerr.InvalidReplicaAssignment,
				kerr.InvalidConfig, kerr.InvalidRequest,
			},
			after: errs{kerr.RequestTimedOut, kerr.NotController},
		},
	}
}

// onlyInKafka4 reports whether an error needs a version of its request that Kafka 3.9 lacks.
func onlyInKafka4(key kmsg.Key, err *kerr.Error) bool {
	switch key {
	case kmsg.Metadata:
		return err == kerr.RebootstrapRequired
	case kmsg.Produce:
		return err == kerr.UnknownTopicID || err == kerr.ConcurrentTransactions
	}
	return false
}

// scenes returns the faults that error codes cannot express. Those of one list share a world, in turn.
func scenes() [][]scene {
	return [][]scene{
		{
			{"late-commits", (*trial).delayCommits},
			{"unknown-commits", (*trial).obscureCommits},
			{"starting-broker", (*trial).startBrokers},
		},
		{
			{"deposed-leader-of-timers-only", (*trial).deposeLeaderOfTimersOnly},
			{"deposed-leader-and-restarts", (*trial).restartBesideDeposedLeader},
			{"deposed-leader-of-events", deposeLeaderOf("events")},
			{"deposed-leader-of-runs", deposeLeaderOf("runs." + cluster)},
		},
		{
			{"recreated-timers", recreate("timers")},
			{"recreated-commands", recreate("commands")},
			{"recreated-audit", recreate("audit")},
			{"recreated-notices", recreate("notices")},
			{"recreated-members", recreate("members")},
			{"recreated-control", recreate("control")},
			{"recreated-output", recreate("output." + cluster)},
		},
		{
			{"offline-partition-of-events", takeOffline("events", stopsItsShard)},
			{"offline-partition-of-runs", takeOffline("runs."+cluster, stopsNoShard)},
			{"offline-partition-of-state", takeOffline("state", stopsItsShard)},
			{"offline-partition-of-commands", takeOffline("commands", stopsItsShard)},
		},
	}
}
