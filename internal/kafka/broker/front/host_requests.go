package front

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// hostConn is what the connection of a host has beyond others. kfake's ACLs decide about
// topics, groups and transactional IDs. It checks what they leave open.
type hostConn struct {
	Host
	listener *HostListener
	key      string
	tcp      net.Conn

	// brokerHost and brokerPort are what answers give as the broker's address.
	brokerHost string
	brokerPort int32

	frame bytes.Buffer // the checked request that the broker is reading
	owner producerID   // the last one that was found to be right

	mu    sync.Mutex
	asked []header // the unanswered requests; kfake answers in order, and reads one ahead
}

// producerID is a producer ID with its transactional ID, or "".
type producerID struct {
	id          int64
	transaction string
}

// checkLogin checks the first message of SCRAM: a host logs in as its own user, and nobody else as a host's.
// It tells the client why not.
func (c *conn) checkLogin(h header, body []byte) error {
	c.mu.Lock()
	first := c.steps == 0
	c.mu.Unlock()
	if kmsg.Key(h.key) != kmsg.SASLAuthenticate || !first || c.front.hostUsers == "" {
		return nil
	}
	req := kmsg.SASLAuthenticateRequest{Version: h.version}
	switch err := req.ReadFrom(body); {
	case err != nil:
		return err
	case c.host == nil && bytes.Contains(req.SASLAuthBytes, []byte(c.front.hostUsers)):
		return c.denyWith(h, "hosts must connect to the address of --hosts-listen")
	case c.host == nil:
	case c.host.Refusal != "":
		return c.denyWith(h, c.host.Refusal)
	case !bytes.HasPrefix(req.SASLAuthBytes, []byte("n,,n="+c.host.User+",")):
		return c.denyWith(h, "wrong SASL user for host "+c.host.Name)
	}
	return nil
}

// readHostRequest reads a whole frame of size bytes, whose body begins at bodyAt, and checks it.
func (c *conn) readHostRequest(h header, bodyAt int, size int64) error {
	frame := &c.host.frame
	if frame.Reset(); frame.Cap() > 8*maxWindow {
		*frame = bytes.Buffer{}
	}
	if _, err := io.CopyN(frame, c.r, size); err != nil {
		return c.noteTimeout(err, refusedSlow)
	}
	if err := c.host.check(h, frame.Bytes()[bodyAt:]); err != nil {
		return c.front.refuse(refusedFrame, c, fmt.Errorf("%s of host %s: %w", kmsg.NameForKey(h.key), c.host.Name, err))
	}
	c.host.mu.Lock()
	defer c.host.mu.Unlock()
	c.host.asked = append(c.host.asked, h)
	return c.askHold(h, frame.Bytes()[bodyAt:])
}

// check refuses the requests that a worker never sends. It may change the body.
func (c *hostConn) check(h header, body []byte) error {
	switch kmsg.Key(h.key) {
	case kmsg.ApiVersions, kmsg.Metadata, kmsg.FindCoordinator, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch,
		kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.DescribeGroups, kmsg.OffsetFetch:
		return nil
	case kmsg.Fetch:
		return dropSession(h.version, body)
	case kmsg.Produce, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn,
		kmsg.JoinGroup, kmsg.OffsetCommit:
		req := kmsg.RequestForKey(h.key)
		req.SetVersion(h.version)
		if err := req.ReadFrom(body); err != nil {
			return err
		}
		return c.checkFields(req)
	}
	return errors.New("hosts are not allowed to send this request")
}

func (c *hostConn) checkFields(request kmsg.Request) error {
	switch req := request.(type) {
	case *kmsg.ProduceRequest:
		return c.checkProduce(req)
	case *kmsg.InitProducerIDRequest:
		if req.TransactionalID != nil {
			return c.checkProducer(producerID{req.ProducerID, *req.TransactionalID})
		}
	case *kmsg.AddPartitionsToTxnRequest:
		if len(req.Transactions) > 0 {
			return errors.New("only brokers send this version")
		}
		return c.checkProducer(producerID{req.ProducerID, req.TransactionalID})
	case *kmsg.AddOffsetsToTxnRequest:
		return c.checkProducer(producerID{req.ProducerID, req.TransactionalID})
	case *kmsg.EndTxnRequest:
		return c.checkProducer(producerID{req.ProducerID, req.TransactionalID})
	case *kmsg.TxnOffsetCommitRequest:
		return errors.Join(c.checkGroup(req.Group), c.checkProducer(producerID{req.ProducerID, req.TransactionalID}))
	case *kmsg.JoinGroupRequest:
		return c.checkGroup(req.Group)
	case *kmsg.OffsetCommitRequest:
		return c.checkGroup(req.Group)
	}
	return nil
}

// checkGroup is needed because groups are created, and offsets are noted for the commit log, before kfake looks at its ACLs.
func (c *hostConn) checkGroup(group string) error {
	if !slices.Contains(c.Groups, group) {
		return fmt.Errorf("group %.100q does not belong to the host's cluster", group)
	}
	return nil
}

// checkProducer is needed because kfake checks the right to the transactional ID in a request, if at all, and then
// acts on the producer ID beside it. A host could otherwise commit half of a scheduler's transaction.
func (c *hostConn) checkProducer(p producerID) error {
	if p.transaction != "" && !strings.HasPrefix(p.transaction, c.Transactions) {
		return fmt.Errorf("transactional ID %.100q is not a worker's", p.transaction)
	}
	if p.id < 0 || p == c.owner {
		return nil
	}
	switch transaction, known := c.listener.front.transactionOf(p.id); {
	case known && transaction != p.transaction:
		return fmt.Errorf("producer %d has another transactional ID", p.id)
	case known:
		c.owner = p
	}
	return nil
}

func (c *hostConn) checkProduce(req *kmsg.ProduceRequest) error {
	if req.Acks == 0 {
		return errors.New("hosts are not allowed to produce with acks=0")
	}
	var transaction string
	if req.TransactionID != nil {
		transaction = *req.TransactionID
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			var b kmsg.RecordBatch
			if b.ReadFrom(p.Records) != nil || !c.readable(p.Records, int(b.NumRecords)) {
				return fmt.Errorf("a batch for topic %.100q is malformed", t.Topic)
			}
			if err := c.checkProducer(producerID{b.ProducerID, transaction}); err != nil {
				return err
			}
		}
	}
	return nil
}

// readable reports whether consumers would find n records in a batch. kfake stores batches without
// looking inside, and nobody could read past a malformed one.
func (c *hostConn) readable(batch []byte, n int) bool {
	read, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &kmsg.FetchResponseTopicPartition{RecordBatches: batch}, c.listener.decompressor, nil)
	return read.Err == nil && n > 0 && len(read.Records) == n && next == int64(n)
}

// dropSession turns a fetch into one without a session, as a broker may. kfake numbers its sessions
// from 1, and lets any client change any of them.
func dropSession(version int16, body []byte) error {
	at := 17 // after the replica, the wait, two sizes and the isolation
	switch {
	case version < 7:
		return nil
	case version >= 15:
		at -= 4
	}
	if len(body) < at+8 {
		return io.ErrUnexpectedEOF
	}
	binary.BigEndian.PutUint64(body[at:], 0x00000000_ffffffff) // session 0, epoch -1
	return nil
}

// advertise returns the broker's next answer p, with the address by which the host has come in place of the local one.
func (c *hostConn) advertise(p []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.asked) == 0 {
		return p
	}
	h := c.asked[0]
	c.asked = slices.Delete(c.asked, 0, 1)
	switch body := p[min(len(p), h.answerSize()):]; kmsg.Key(h.key) {
	case kmsg.Metadata:
		if resp := (&kmsg.MetadataResponse{Version: h.version}); resp.ReadFrom(body) == nil {
			for i := range resp.Brokers {
				resp.Brokers[i].Host, resp.Brokers[i].Port = c.brokerHost, c.brokerPort
			}
			return h.answer(resp)
		}
	case kmsg.FindCoordinator:
		if resp := (&kmsg.FindCoordinatorResponse{Version: h.version}); resp.ReadFrom(body) == nil {
			resp.Host, resp.Port = c.brokerHost, c.brokerPort
			for i := range resp.Coordinators {
				resp.Coordinators[i].Host, resp.Coordinators[i].Port = c.brokerHost, c.brokerPort
			}
			return h.answer(resp)
		}
	}
	return p
}
