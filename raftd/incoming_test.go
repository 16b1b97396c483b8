package main

import (
	"reflect"
	"testing"

	"github.com/hashicorp/raft"
)

func unchecked(r raft.AppendEntriesRequest) raft.AppendEntriesRequest {
	r.PrevLogEntry = 0
	return r
}

var snapshotAt10 = &raft.SnapshotMeta{Index: 10, Term: 3}

func TestSkipsCoveredEntries(t *testing.T) {
	for name, one := range map[string]struct{ given, want raft.AppendEntriesRequest }{
		"after the snapshot":       {request(11, 3, 12, 3), request(11, 3, 12, 3)},
		"right after the snapshot": {request(10, 3, 12, 3, 4), unchecked(request(10, 3, 12, 3, 4))},
		"across the snapshot":      {request(8, 2, 12, 2, 3, 3, 4), unchecked(request(10, 2, 12, 3, 4))},
		"up to the snapshot":       {request(8, 2, 99, 2, 3), request(0, 2, 10)},
		"before the snapshot":      {request(0, 0, 99, 1, 1), request(0, 0, 2)},
	} {
		if !skipCovered(&one.given, snapshotAt10) || !reflect.DeepEqual(one.given, one.want) {
			t.Errorf("%s: got %+v, want %+v", name, one.given, one.want)
		}
	}
}

func TestFindsContradictions(t *testing.T) {
	for name, given := range map[string]raft.AppendEntriesRequest{
		"a later term before the snapshot": request(7, 3, 9, 4),
		"another term at the snapshot":     request(9, 2, 11, 2, 4),
	} {
		if skipCovered(&given, snapshotAt10) || given.PrevLogEntry == 0 {
			t.Errorf("%s: got %+v", name, given)
		}
	}
}

func compactedAt4(t *testing.T) scripted {
	s := startFollower(t)
	s.append(2, request(1, 1, 4, 2, 2, 2))
	s.expect(&s.state, "222")
	must(s.ask(kindCompact, long(4)))
	return s
}

func TestAcceptsDeletedEntriesAgain(t *testing.T) {
	s := compactedAt4(t)
	s.append(3, request(2, 2, 5, 2, 2, 3))
	s.expect(&s.state, "2223")
}

func TestAcknowledgesAnOlderSnapshot(t *testing.T) {
	s := compactedAt4(t)
	s.install(2, 2, "2")
	s.append(3, request(4, 2, 5, 3))
	s.expect(&s.state, "2223")
}

func TestDoesNotInstallASnapshotTwice(t *testing.T) {
	s := startFollower(t)
	s.install(2, 3, "22")
	s.install(2, 3, "again")
	s.expect(&s.state, "22")
}

func TestVotesForAMemberWhosePromotionItHasMissed(t *testing.T) {
	s := startFollower(t)
	address, header := raft.ServerAddress(s.options.Address), s.header()
	header.ID = []byte("promoted")
	var preVote raft.RequestPreVoteResponse
	var vote raft.RequestVoteResponse
	check(s.peer.RequestPreVote("a", address, &raft.RequestPreVoteRequest{RPCHeader: header, Term: 3, LastLogTerm: 2}, &preVote))
	check(s.peer.RequestVote("a", address, &raft.RequestVoteRequest{RPCHeader: header, Term: 3, LastLogTerm: 2}, &vote))
	if !preVote.Granted || !vote.Granted {
		t.Errorf("pre-vote: %v, vote: %v", preVote.Granted, vote.Granted)
	}
}

func TestReplacesUncommittedEntriesAroundASnapshot(t *testing.T) {
	s := startFollower(t)
	s.append(2, request(1, 1, 0, 2, 2, 2, 2))
	s.install(3, 3, "33")
	if first := s.status().FirstIndex; first != 4 {
		t.Errorf("the log begins at %d, so it has entries that contradict the snapshot", first)
	}
	s.append(3, request(3, 3, 5))
	if committed := s.status().CommitIndex; committed != 3 {
		t.Errorf("it has committed up to %d, without comparing those entries", committed)
	}
	s.append(3, request(3, 3, 5, 3, 3))
	s.expect(&s.state, "3333")
}

func TestHaltsAfterAnInterruptedRestore(t *testing.T) {
	s := startFollower(t)
	s.install(3, 2, "backup")
	if s.accepts(2, request(1, 1, 0, 2)) || s.status().Term != 3 {
		t.Error("it follows an outdated leader")
	}
	s.accepts(4, request(1, 1, 3, 4, 4))
	s.expectEnd("an interrupted restore")
}

func TestDeposedLeaderAppendsNothing(t *testing.T) {
	s := scripted{startLeader(t, optionsOf(t, 1000)), newFakePeer(acceptAll)}
	check(s.peer.identity.set(s.cluster()))
	before := s.status()
	s.append(before.Term+1, request(0, 0, 0))
	s.ask(kindPropose, []byte("late"))
	if now := s.status(); now.Term == before.Term+1 && now.LastIndex > before.LastIndex {
		t.Error("it has appended an entry in the term of another leader")
	}
}

func TestNamesALeaderThatSendsNoID(t *testing.T) {
	s := startFollower(t)
	s.expect(&s.leader, s.peer.address)
}
