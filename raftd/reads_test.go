package main

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestReadsWriteOneBarrierInEachTerm(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	expectWrites := func(p *process, want uint64) {
		t.Helper()
		must(p.ask(kindPropose, []byte("x")))
		before := p.status().LastIndex
		for range 20 {
			must(p.ask(kindBarrier))
		}
		if got := p.status().LastIndex - before; got != want {
			t.Errorf("got %d entries, want %d", got, want)
		}
	}
	a := nodes[0]
	expectWrites(a, 0)
	must(a.ask(kindTransferTo, []byte(`{"id":"b"}`)))
	expectWrites(nodes[1], 1)
	must(nodes[1].ask(kindTransferTo, []byte(`{"id":"a"}`)))
	expectWrites(a, 1)
	must(a.ask(kindRemove, []byte(`{"id":"c"}`)))
	expectWrites(a, 0)
}

func TestAReadWaitsForWhatAFollowerHasApplied(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	nodes[0].mutex.Lock() // its state machine waits
	defer nodes[0].mutex.Unlock()
	go nodes[0].ask(kindPropose, []byte("x"))
	nodes[1].expect(&nodes[1].state, "x")
	if _, err := nodes[0].link.ask(time.After(300*time.Millisecond), kindBarrier); err == nil {
		t.Error("the leader has served a read without the entry")
	}
}

// voters answers heartbeats by a function.
type voters struct {
	raft.Transport
	answer func(id raft.ServerID) raft.AppendEntriesResponse
}

func (v voters) AppendEntries(
	id raft.ServerID, _ raft.ServerAddress, _ *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	*response = v.answer(id)
	return nil
}

var (
	barrierAt10 = committedBarrier{term: 2, index: 10}
	confirming  = raft.AppendEntriesResponse{Term: 2, LastLog: 10, Success: true}
)

func membersOf(ids string) (all []member) {
	for _, id := range ids {
		all = append(all, member{ID: string(id), IsVoter: id != 'n'})
	}
	return all
}

func TestCountsOnlyVotersInTheTermThatHaveTheBarrier(t *testing.T) {
	responses := map[raft.ServerID]raft.AppendEntriesResponse{
		"b": confirming, "c": confirming,
		"n": confirming,                           // has no vote
		"l": {Term: 3, LastLog: 10},               // in a later term
		"e": {Term: 2, LastLog: 9, Success: true}, // has lost its entries
	}
	q := newQuorum(options{ID: "a"}, voters{answer: func(id raft.ServerID) raft.AppendEntriesResponse { return responses[id] }})
	for ids, want := range map[string]bool{
		"a": true, "alb": true, "alebc": true, "bc": true, "ale": false, "alen": false, "aleb": false, "bl": false, "": false,
	} {
		if got := q.confirms(t.Context(), votersOf(membersOf(ids)), barrierAt10); got != want {
			t.Errorf("%s: got %v", ids, got)
		}
	}
}

func TestCountsNoResponseToAnEarlierHeartbeat(t *testing.T) {
	first, giveUp := context.WithCancel(t.Context())
	var requests atomic.Int32
	q := newQuorum(options{ID: "a"}, voters{answer: func(raft.ServerID) raft.AppendEntriesResponse {
		if requests.Add(1) > 1 {
			return raft.AppendEntriesResponse{Term: 3}
		}
		giveUp()
		time.Sleep(50 * time.Millisecond)
		return confirming
	}})
	q.confirms(first, membersOf("ab"), barrierAt10)
	if q.confirms(t.Context(), membersOf("ab"), barrierAt10) {
		t.Error("a deposed leader was confirmed")
	}
}

func TestSendsOneHeartbeatAtATimeToASilentVoter(t *testing.T) {
	var pending atomic.Int32
	q := newQuorum(options{ID: "a"}, voters{answer: func(id raft.ServerID) raft.AppendEntriesResponse {
		if time.Sleep(3 * hedgeDelay); id == "b" {
			pending.Add(1)
			<-t.Context().Done()
		}
		return confirming
	}})
	for range 10 {
		if !q.confirms(t.Context(), membersOf("abc"), barrierAt10) || pending.Load() > 1 {
			t.Fatalf("not confirmed, or %d requests are pending", pending.Load())
		}
	}
}
