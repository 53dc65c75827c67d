//go:build synctests

package virtual

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// canFail reports whether Kafka has a place for the error in its answer to the request.
func canFail(req kmsg.Request, err *kerr.Error) bool {
	if err == nil {
		return true
	}
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		return len(req.Topics) > 0
	case *kmsg.FetchRequest:
		if isSessionError(err) {
			return req.SessionEpoch > 0
		}
		return len(req.Topics) > 0
	case *kmsg.ProduceRequest:
		return req.TransactionID != nil || !isTransactionError(err)
	}
	return true
}

func isSessionError(err *kerr.Error) bool {
	return slices.Contains(errs{kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError}, err)
}

// isTransactionError reports whether a leader has the error from the coordinator of a transaction.
func isTransactionError(err *kerr.Error) bool {
	return slices.Contains(errs{
		kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NetworkException, kerr.ConcurrentTransactions,
		kerr.TransactionalIDAuthorizationFailed, kerr.InvalidProducerIDMapping, kerr.InvalidTxnState, kerr.TransactionAbortable,
	}, err)
}

// needsGenuine reports whether failure needs the broker's own answer to a request, which only reads.
func needsGenuine(req kmsg.Request) bool {
	return slices.Contains([]kmsg.Key{kmsg.Metadata, kmsg.Fetch, kmsg.OffsetFetch}, kmsg.Key(req.Key()))
}

// failure returns the answer with which Kafka reports an error for everything that a request names.
func failure(req kmsg.Request, genuine kmsg.Response, err *kerr.Error) kmsg.Response {
	switch genuine := genuine.(type) {
	case *kmsg.MetadataResponse:
		return failMetadata(genuine, err)
	case *kmsg.OffsetFetchResponse:
		return failOffsetFetch(genuine, err)
	}
	resp := req.ResponseKind()
	if described, ok := resp.(*kmsg.DescribeGroupsResponse); ok {
		for _, name := range req.(*kmsg.DescribeGroupsRequest).Groups {
			described.Groups = append(described.Groups, kmsg.DescribeGroupsResponseGroup{Group: name, ErrorCode: err.Code})
		}
		return described
	}
	mirror(reflect.ValueOf(req).Elem(), reflect.ValueOf(resp).Elem(), err.Code)
	switch resp := resp.(type) {
	case *kmsg.FetchResponse:
		if isSessionError(err) {
			resp.ErrorCode, resp.Topics = err.Code, nil
		} else if genuine != nil {
			resp.SessionID = genuine.(*kmsg.FetchResponse).SessionID
		}
	case *kmsg.FindCoordinatorResponse:
		for _, key := range req.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			resp.Coordinators = append(resp.Coordinators, kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, Port: -1, ErrorCode: err.Code})
		}
	case *kmsg.DescribeLogDirsResponse:
		if err == kerr.KafkaStorageError {
			resp.ErrorCode, resp.Dirs = 0, []kmsg.DescribeLogDirsResponseDir{{ErrorCode: err.Code, TotalBytes: -1, UsableBytes: -1}}
		}
	case *kmsg.JoinGroupResponse:
		resp.Generation = -1
		if err == kerr.MemberIDRequired {
			resp.MemberID = "expired-member" // as if the client took too long to join with it
		}
	case *kmsg.LeaveGroupResponse:
		if err == kerr.UnknownMemberID || err == kerr.FencedInstanceID {
			resp.ErrorCode = 0
			for _, m := range req.(*kmsg.LeaveGroupRequest).Members {
				resp.Members = append(resp.Members, kmsg.LeaveGroupResponseMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ErrorCode: err.Code})
			}
		}
	}
	return resp
}

// mirror gives an answer the topics, partitions or resources of its request. It sets the innermost error
// codes, and -1 for the numbers that Kafka leaves out of such an answer, such as the start of the log.
func mirror(req, resp reflect.Value, code int16) {
	if req.Kind() == reflect.Int32 { // the partitions of some requests are only numbers
		resp.FieldByName("Partition").Set(req)
		resp.FieldByName("ErrorCode").SetInt(int64(code))
		return
	}
	for _, name := range []string{"Topic", "TopicID", "Partition", "ResourceType", "ResourceName"} {
		if from, to := req.FieldByName(name), resp.FieldByName(name); from.IsValid() && to.IsValid() {
			to.Set(from)
		}
	}
	for _, name := range []string{"Topics", "Partitions", "Resources"} {
		if from, to := req.FieldByName(name), resp.FieldByName(name); from.IsValid() && to.IsValid() {
			for i := range from.Len() {
				item := reflect.New(to.Type().Elem())
				item.Interface().(interface{ Default() }).Default()
				mirror(from.Index(i), item.Elem(), code)
				to.Set(reflect.Append(to, item.Elem()))
			}
			return
		}
	}
	resp.FieldByName("ErrorCode").SetInt(int64(code))
	for _, name := range []string{
		"Offset", "BaseOffset", "EndOffset", "HighWatermark", "LastStableOffset", "LogStartOffset", "Timestamp", "LeaderEpoch", "ProducerID", "ProducerEpoch",
	} {
		if field := resp.FieldByName(name); field.IsValid() {
			field.SetInt(-1)
		}
	}
	if field := resp.FieldByName("RecordBatches"); field.IsValid() {
		field.SetBytes([]byte{})
	}
}

func failMetadata(resp *kmsg.MetadataResponse, err *kerr.Error) kmsg.Response {
	if err == kerr.RebootstrapRequired {
		return &kmsg.MetadataResponse{Version: resp.Version, ErrorCode: err.Code, ControllerID: -1}
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if !slices.Contains(errs{kerr.LeaderNotAvailable, kerr.ListenerNotFound, kerr.ReplicaNotAvailable}, err) {
			t.ErrorCode, t.TopicID, t.Partitions = err.Code, [16]byte{}, nil
		}
		for j := range t.Partitions {
			t.Partitions[j].ErrorCode = err.Code
			if err != kerr.ReplicaNotAvailable {
				t.Partitions[j].Leader = -1
			}
		}
	}
	return resp
}

func failOffsetFetch(resp *kmsg.OffsetFetchResponse, err *kerr.Error) kmsg.Response {
	ofPartitions := slices.Contains(errs{kerr.UnstableOffsetCommit, kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed}, err)
	for i := range resp.Groups {
		g := &resp.Groups[i]
		if !ofPartitions {
			g.ErrorCode, g.Topics = err.Code, nil
		}
		for _, t := range g.Topics {
			for j, p := range t.Partitions {
				t.Partitions[j] = kmsg.OffsetFetchResponseGroupTopicPartition{Partition: p.Partition, Offset: -1, LeaderEpoch: -1, ErrorCode: err.Code}
			}
		}
	}
	return resp
}
