package main

// Raft replicates entries only after the leader has synced them (dispatchLogs in raft.go), so a commit would take two
// syncs in a row. The leader therefore sends entries to its idle followers before it syncs, and keeps each response
// until Raft asks that follower to append the same entries.
//
// Safety (Ongaro, "Consensus: Bridging Theory and Practice", section 10.2.1):
//   - Raft still counts the leader only after its sync, and a follower only by its response, which follows its sync.
//   - The request is one that Raft makes after the sync, except for a lower commit index.
//   - A leader that fails to store the entries exits, and never leads in their term again. So no other entry gets their
//     index and term.

import (
	"runtime"

	"github.com/hashicorp/raft"
)

type earlyRequest struct {
	address raft.ServerAddress
	request raft.AppendEntriesRequest
	// These are valid once done is closed.
	response raft.AppendEntriesResponse
	err      error
	done     chan struct{}
}

// sendEarly is called by Raft's main loop, in any state, before it stores the entries.
func (t *transport) sendEarly(entries []*raft.Log) {
	first := entries[0]
	if !t.isIn(raft.Leader, first.Term) {
		return
	}
	entries = splitBySize(entries)[0]
	for _, server := range t.raft.Load().GetConfiguration().Configuration().Servers {
		request, isIdle := t.followers.requestFor(server, first)
		if !isIdle {
			continue
		}
		request.Entries = entries
		early := &earlyRequest{address: server.Address, request: request, done: make(chan struct{})}
		t.early.Store(server.ID, early)
		go func() {
			defer close(early.done)
			early.err = t.memberTransport.AppendEntries(server.ID, server.Address, &early.request, &early.response)
		}()
	}
	runtime.Gosched() // so that the requests leave before the sync occupies this thread
}

// takeEarly returns the early request with which one of Raft's begins; nil if there is none. Any request that Raft has
// made after the sync uses it up, so its response never counts for a member that has been replaced meanwhile.
func (t *transport) takeEarly(
	id raft.ServerID, to raft.ServerAddress, request *raft.AppendEntriesRequest,
) *earlyRequest {
	found, _ := t.early.Load(id)
	early, _ := found.(*earlyRequest)
	if early == nil {
		return nil
	}
	isAtSamePlace := early.address == to && early.request.Term == request.Term &&
		early.request.PrevLogEntry == request.PrevLogEntry
	if isAtSamePlace && len(request.Entries) == 0 {
		return nil
	}
	t.early.CompareAndDelete(id, early)
	if !isAtSamePlace || len(request.Entries) < len(early.request.Entries) || early.hasFailed() {
		return nil
	}
	return early
}

// hasFailed does not wait. In place of a failed request, Raft's own is sent, which has the current commit index.
func (e *earlyRequest) hasFailed() bool {
	select {
	case <-e.done:
		return e.err != nil
	default:
		return false
	}
}

func (e *earlyRequest) await(response *raft.AppendEntriesResponse) error {
	<-e.done
	*response = e.response
	return e.err
}
