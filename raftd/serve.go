package main

import (
	"encoding/binary"
	"encoding/json"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// server executes the requests of Node.
type server struct {
	link    *link
	machine *machine
	node    atomic.Pointer[node] // nil until it has started
	// Closed when Raft has the newest ordered proposal.
	proposed chan struct{}
}

func newServer(l *link) *server {
	s := &server{link: l, machine: &machine{link: l}, proposed: make(chan struct{})}
	close(s.proposed)
	return s
}

func (s *server) onRequest(f frame) {
	if f.kind == kindPropose {
		go s.propose(f, func() {})
		return
	}
	if f.kind == kindProposeInOrder {
		previous, proposed := s.proposed, make(chan struct{})
		s.proposed = proposed
		go func() {
			<-previous
			s.propose(f, func() { close(proposed) })
		}()
		return
	}
	go func() {
		data, err := s.execute(f)
		s.link.reply(f.id, data, err)
	}()
}

// propose calls onPassed when Raft has taken the entry. The leader syncs as one group the entries whose goroutines
// wait in Apply (leaderLoop in raft.go), so those that wait for each other cost a sync each.
func (s *server) propose(f frame, onPassed func()) {
	n := s.node.Load()
	if !n.takesEntries() {
		onPassed()
		s.link.reply(f.id, nil, classify(raft.ErrNotLeader))
		return
	}
	future := n.raft.Apply(f.data, 0)
	onPassed()
	err := classify(future.Error())
	s.link.reply(f.id, long(future.Index()), err)
}

func (s *server) execute(f frame) ([]byte, error) {
	n := s.node.Load()
	switch f.kind {
	case kindStart:
		n, err := startNode(f.data, s.machine)
		s.node.Store(n)
		return nil, err
	case kindRead:
		return s.machine.nextChunk()
	case kindBarrier:
		return nil, n.barrier()
	case kindStatus:
		return json.Marshal(n.status())
	case kindCompact:
		return nil, n.compact(binary.BigEndian.Uint64(f.data))
	case kindReplace:
		index, size := binary.BigEndian.Uint64(f.data[8:]), binary.BigEndian.Uint64(f.data[16:])
		return nil, n.replaceState(&snapshot{link: s.link, handle: f.data[:8]}, index, int64(size))
	case kindTransfer:
		return nil, n.transferLeadership()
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
