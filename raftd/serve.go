package main

import (
	"encoding/binary"
	"encoding/json"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// server executes the requests of Node.
type server struct {
	link      *link
	files     vfs.FS
	machine   *machine
	node      atomic.Pointer[node] // nil until it has started
	proposals *queue[frame]
}

func newServer(l *link, files vfs.FS) *server {
	s := &server{link: l, files: files, proposals: newQueue[frame]()}
	s.machine = &machine{link: l, backlog: newBacklog(l.closed)}
	go s.proposals.drain(l.closed, s.propose)
	return s
}

func (s *server) onRequest(f frame) {
	if f.kind == kindPropose || f.kind == kindProposeInOrder {
		s.proposals.add(f)
		return
	}
	go func() {
		data, err := s.execute(f)
		s.link.reply(f.id, data, err)
	}()
}

// propose passes entries to Raft in order. It syncs those that wait together as one group (leaderLoop in raft.go).
// The reply follows the entry's apply request, usually in the same write, and does not wait for Node to answer that.
func (s *server) propose(frames []frame) {
	n := s.node.Load()
	futures := make([]raft.ApplyFuture, len(frames))
	for i, f := range frames {
		futures[i] = n.raft.Apply(f.data, 0)
	}
	go func() {
		for i, future := range futures {
			err := classify(future.Error())
			if err == nil {
				<-future.Response().(<-chan struct{})
			}
			s.link.reply(frames[i].id, long(future.Index()), err)
		}
	}()
}

func (s *server) execute(f frame) ([]byte, error) {
	n := s.node.Load()
	switch f.kind {
	case kindStart:
		n, err := startNode(f.data, s.machine, s.files)
		s.node.Store(n)
		return nil, err
	case kindRecover:
		return recoverFolder(f.data)
	case kindRead:
		return s.machine.nextChunk()
	case kindRenewTLS:
		return nil, n.network.renewCertificates(f.data)
	case kindStatus:
		return json.Marshal(n.status())
	case kindTransfer:
		return nil, n.transferLeadership()
	case kindBarrier:
		return nil, n.readBarrier()
	case kindCompact:
		return nil, n.compact(binary.BigEndian.Uint64(f.data))
	case kindRemove:
		return nil, n.askToRemove(f.data)
	default:
		return n.askLeader(f.kind, f.data)
	}
}

// classify marks the errors that Raft returns before it appends an entry (leaderLoop and runFollower in raft.go).
// After any other, the next leader may still commit the entry.
func classify(err error) error {
	switch err {
	case raft.ErrNotLeader, raft.ErrEnqueueTimeout, raft.ErrLeadershipTransferInProgress:
		return failure{refused, err}
	}
	return err
}
