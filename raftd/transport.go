package main

import (
	"os"

	"github.com/hashicorp/raft"
)

// The key under which Raft stores its term (keyCurrentTerm in raft.go).
var keyTerm = []byte("CurrentTerm")

// transport lets a follower acknowledge the entries that its snapshot covers, and accept those that follow.
//
// Raft compares a request only with its log (appendEntries in raft.go). There, such entries may be deleted, or be
// uncommitted ones of an older term. The follower would refuse, and be sent older entries or snapshots without end.
type transport struct {
	*raft.NetworkTransport
	requests chan raft.RPC
}

func newTransport(network *raft.NetworkTransport, s *storage) transport {
	t := transport{network, make(chan raft.RPC)}
	go func() {
		for rpc := range network.Consumer() {
			if request, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && !skipCovered(request, s.trimmedFor.Load()) {
				haltUnlessOutdated(request, s)
			}
			t.requests <- rpc
		}
	}()
	return t
}

func (t transport) Consumer() <-chan raft.RPC { return t.requests }

// skipCovered removes from a request what a snapshot covers. It returns false if the two contradict each other.
func skipCovered(request *raft.AppendEntriesRequest, snapshot *raft.SnapshotMeta) bool {
	if snapshot == nil || request.PrevLogEntry > snapshot.Index {
		return true
	}
	index, term, rest := request.PrevLogEntry, request.PrevLogTerm, request.Entries
	for len(rest) > 0 && rest[0].Index <= snapshot.Index {
		index, term, rest = rest[0].Index, rest[0].Term, rest[1:]
	}
	if term > snapshot.Term || (index == snapshot.Index && term != snapshot.Term) {
		return false
	}
	request.PrevLogEntry, request.Entries = 0, rest
	if len(rest) == 0 && request.LeaderCommitIndex > index {
		request.LeaderCommitIndex = index // Raft would also apply later entries, which nothing has compared
	}
	return true
}

// haltUnlessOutdated ends the process if a current leader contradicts the snapshot, which is then not committed. Only a
// restore makes such a snapshot (restoreUserSnapshot in raft.go), and Raft cannot take it back.
func haltUnlessOutdated(request *raft.AppendEntriesRequest, s *storage) {
	if term, _ := s.GetUint64(keyTerm); request.Term >= term {
		s.logger.Error("this node has the state of an interrupted restore: move its folders away, and let it join again")
		os.Exit(1)
	}
}
