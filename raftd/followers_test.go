package main

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// startHolding returns a cluster whose followers have just heard of a commit, and whose holds have a given length.
func startHolding(t *testing.T, hold time.Duration) (a, b, c *process) {
	nodes := startCluster(t)
	a, b, c = nodes[0], nodes[1], nodes[2]
	fs := a.node.followers
	for _, p := range nodes {
		p.expect(&p.leader, "a")
	}
	untilIdle(t, nodes)
	must(a.ask(kindPropose, []byte("1")))
	b.expect(&b.state, "1")
	c.expect(&c.state, "1")
	fs.mutex.Lock()
	defer fs.mutex.Unlock()
	fs.hold = hold
	for _, f := range fs.byID {
		f.toldAt = time.Now()
	}
	return a, b, c
}

func TestHoldsCommitsBackOnlyFromFollowersThatDoNotWait(t *testing.T) {
	t.Parallel()
	a, b, c := startHolding(t, time.Hour)
	committed := c.status().CommitIndex
	must(a.ask(kindPropose, []byte("2")))
	must(b.ask(kindRequest, []byte("a read")))
	b.expect(&b.state, "12")

	// The leader's Node does not respond, so the request stays under way.
	time.Sleep(2 * waitsFor)
	a.mutex.Lock()
	defer a.mutex.Unlock()
	go b.ask(kindRequest, []byte("a command"))
	time.Sleep(2 * waitsFor)
	a.proposeLater("3")
	b.expect(&b.state, "123")
	if got := c.status().CommitIndex; got != committed {
		t.Errorf("the other follower has heard of entry %d", got)
	}
}

func TestAHoldEndsByItself(t *testing.T) {
	t.Parallel()
	follower := make(chan uint64, 10)
	fs := newFollowers(commitRecorder{told: follower})
	accepted := request(10, 2, 10, 2, 2, 2)
	accepted.Term, fs.hold = 2, time.Second
	fs.onAccepted("b", "b:1", accepted)
	for _, entry := range accepted.Entries {
		fs.onCommitted(entry)
	}
	for _, want := range []uint64{11, 13} { // the first commit is not held
		if got := <-follower; got != want {
			t.Errorf("it was told of %d, want %d", got, want)
		}
	}
}

func TestHoldsNothingBackJustAfterAResponse(t *testing.T) {
	fs := newFollowers(nil)
	fs.hold = time.Hour
	fs.commitFor("b", 1)
	held := fs.commitFor("b", 2)
	begin := time.Now()
	fs.onRequest("b")()
	if got := fs.commitFor("b", 2); held != 0 || (got != 2 && time.Since(begin) < waitsFor) {
		t.Errorf("got %d before the request, and %d after it", held, got)
	}
}

type commitRecorder struct {
	raft.Transport
	told chan uint64
}

func (c commitRecorder) AppendEntries(
	_ raft.ServerID, _ raft.ServerAddress, request *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse,
) error {
	c.told <- request.LeaderCommitIndex
	return nil
}
