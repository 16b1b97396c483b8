package main

// A linearizable read writes nothing: the leader confirms its leadership by heartbeats, and waits until its commit
// index is applied (ReadIndex; Ongaro, "Consensus: Bridging Theory and Practice", section 6.4).
// raftd/README.md#linearizable-reads has the safety argument. Raft's VerifyLeader would count members without a
// vote, and responses to requests that were sent before the read began (verifyLeader in raft.go, notifyAll in
// replication.go).

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"
)

// committedBarrier is a barrier that this node has committed as the leader.
type committedBarrier struct {
	term, index uint64
}

// readBarrier returns when Node has applied all entries that any leader had committed before the call.
func (n *node) readBarrier() error {
	if err := n.checkLeads(); err != nil {
		return err
	}
	if last := n.lastBarrier.Load(); last != nil && n.readsAfter(*last) {
		return nil
	}
	return n.barrier()
}

// readsAfter does the work of readBarrier without a write. It returns false in any doubt.
func (n *node) readsAfter(barrier committedBarrier) bool {
	isValid := func() bool { return n.raft.CurrentTerm() == barrier.term }
	// A heartbeat can cancel the candidacy of a successor (timeoutNow and appendEntries in raft.go).
	if !isValid() || n.handovers.Load() > 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), n.options.election())
	defer cancel()
	index := n.raft.CommitIndex()
	if !n.quorum.confirms(ctx, votersOf(n.members()), barrier) || !n.queued.reaches(ctx, index) {
		return false
	}
	n.machine.backlog.flush()
	return isValid()
}

// barrier commits an empty entry, which takes a majority in this term, and waits until all before it are applied.
func (n *node) barrier() error {
	term := n.raft.CurrentTerm()
	future := n.raft.Barrier(0)
	if err := future.Error(); err != nil {
		return classify(err)
	}
	index := future.(raft.IndexFuture).Index()
	n.queued.raise(index) // Raft passes no barrier to the state machine (runFSM in fsm.go)
	n.machine.backlog.flush()
	// If the term has changed meanwhile, this record is never valid.
	n.lastBarrier.Store(&committedBarrier{term, index})
	return nil
}

// trackedMachine records up to which index the committed entries are in the backlog.
type trackedMachine struct {
	raft.BatchingFSM
	queued *watermark
}

func (t trackedMachine) ApplyBatch(entries []*raft.Log) []any {
	defer t.queued.raise(entries[len(entries)-1].Index)
	return t.BatchingFSM.ApplyBatch(entries)
}

// watermark is an index that only grows.
type watermark struct {
	mutex  sync.Mutex
	index  uint64
	raised chan struct{}
}

func newWatermark() *watermark { return &watermark{raised: make(chan struct{})} }

func (w *watermark) raise(index uint64) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	close(w.raised)
	w.index, w.raised = max(w.index, index), make(chan struct{})
}

// reaches waits for an index, and returns false if the context ends first.
func (w *watermark) reaches(ctx context.Context, index uint64) bool {
	for {
		w.mutex.Lock()
		current, raised := w.index, w.raised
		w.mutex.Unlock()
		if current >= index {
			return true
		}
		select {
		case <-raised:
		case <-ctx.Done():
			return false
		}
	}
}
