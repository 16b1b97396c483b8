package main

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestIsElectedByAPeerWithoutPreVote(t *testing.T) {
	p := start(t, optionsOf(t, 300, newFakePeer(acceptAll)))
	p.expect(&p.leader, "a")
}

func TestAsksACurrentPeerForItsPreVote(t *testing.T) {
	s := startFollower(t)
	var response raft.RequestPreVoteResponse
	outdated := raft.RequestPreVoteRequest{RPCHeader: s.header(), Term: 2}
	check(newTransport(newNetwork(), &storage{}).RequestPreVote("a", raft.ServerAddress(s.options.Address), &outdated, &response))
	if response.Granted {
		t.Error("a candidate without entries has got a pre-vote")
	}
}

func TestRedialsWithoutBackoffUntilTheFollowerIsRemoved(t *testing.T) {
	var attempts atomic.Int32
	down := newFakePeer(func(command any) error {
		if r, ok := command.(*raft.AppendEntriesRequest); ok && !isHeartbeat(r) {
			attempts.Add(1)
		}
		return io.EOF
	})
	p := startLeader(t, optionsOf(t, 1000, newFakePeer(acceptAll), down))
	// Raft's own backoff would take a minute for these.
	until(t, "it has tried 17 times", func() bool { return attempts.Load() >= 17 })
	must(p.ask(kindRemove, []byte(`{"id":"`+down.address+`","force":true}`)))
	until(t, "it stops trying", func() bool {
		before := attempts.Load()
		time.Sleep(3 * redialPauseMax)
		return attempts.Load() == before
	})
}

func TestRepeatsASnapshotOnlyWhenTheFollowerIsBack(t *testing.T) {
	var snapshots, failures atomic.Int32
	var failuresAtSecond atomic.Int32
	var isCompacted atomic.Bool
	lagging := newFakePeer(func(command any) error {
		if _, ok := command.(*raft.AppendEntriesRequest); ok && !isCompacted.Load() {
			return io.EOF
		}
		if _, ok := command.(*raft.InstallSnapshotRequest); ok && snapshots.Add(1) == 2 {
			failuresAtSecond.Store(failures.Load())
		}
		if snapshots.Load() > 0 && failures.Add(1) < 10 {
			return io.EOF
		}
		return nil
	})
	p := startLeader(t, optionsOf(t, 1000, newFakePeer(acceptAll), lagging))
	must(p.ask(kindCompact, must(p.ask(kindPropose, []byte("missed")))))
	isCompacted.Store(true)
	until(t, "it sends the snapshot again", func() bool { return failuresAtSecond.Load() > 0 })
	if failuresAtSecond.Load() < 10 {
		t.Error("Raft has seen a second failure, so its backoff grows")
	}
}

func TestSendsALargeRequestInParts(t *testing.T) {
	parts := make(chan [4]uint64, 10)
	follower := newFakePeer(func(command any) error {
		r := command.(*raft.AppendEntriesRequest)
		parts <- [4]uint64{r.PrevLogEntry, r.PrevLogTerm, uint64(len(r.Entries)), r.LeaderCommitIndex}
		return nil
	})
	large := request(10, 1, 99, 1, 2, 3)
	large.Term = 3
	for _, entry := range large.Entries {
		entry.Data = make([]byte, groupBytesMax/2)
	}
	var response raft.AppendEntriesResponse
	check(newTransport(newNetwork(), &storage{}).AppendEntries(raft.ServerID(follower.address), raft.ServerAddress(follower.address), &large, &response))
	for _, want := range [][4]uint64{{10, 1, 2, 12}, {12, 2, 1, 13}} {
		if got := <-parts; got != want {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}

func TestClosesConnectionsToASilentPeer(t *testing.T) {
	silent, w := newNetwork(), newNetwork()
	go silent.serve(func(_ byte, greeting []byte) ([]byte, error) {
		if len(greeting) == 0 {
			<-t.Context().Done()
		}
		return json.Marshal(silent.describe())
	})
	w.options.ElectionMs = 1000
	conn := must(w.peer(silent.options.Advertise).dial())
	conn.SetDeadline(time.Now().Add(testTimeout))
	if _, err := conn.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection has stayed open")
	}
}

func TestNotifiesOnlyOfCommitsInTheSameTermThatTheFollowerHas(t *testing.T) {
	var notified atomic.Pointer[raft.AppendEntriesRequest]
	follower := newFakePeer(func(command any) error {
		notified.CompareAndSwap(nil, command.(*raft.AppendEntriesRequest))
		return nil
	})
	fs := newFollowers(newFakePeer(acceptAll))
	accepted := request(10, 1, 10, 2, 2)
	accepted.Term = 2
	fs.onAccepted("b", raft.ServerAddress(follower.address), accepted)
	fs.onCommitted(&raft.Log{Index: 11, Term: 3})
	fs.onCommitted(&raft.Log{Index: 20, Term: 2})
	until(t, "the follower is notified", func() bool { return notified.Load() != nil })
	want := &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 12, PrevLogTerm: 2, LeaderCommitIndex: 12}
	if got := notified.Load(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAsksForAVoteAlthoughThePooledConnectionIsClosed(t *testing.T) {
	voter := newFakePeer(acceptAll)
	candidate := newTransport(newNetwork(), &storage{})
	for range 2 {
		var response raft.RequestVoteResponse
		if err := candidate.RequestVote(raft.ServerID(voter.address), raft.ServerAddress(voter.address), &raft.RequestVoteRequest{}, &response); err != nil {
			t.Fatal(err)
		}
		candidate.network.member(member{ID: voter.address, Address: voter.address}).closeAll()
		time.Sleep(pollPause)
	}
}

func TestChoosesASuccessorThatIsAliveAndUpToDate(t *testing.T) {
	fs := newFollowers(nil)
	voters := []member{{ID: "dead"}, {ID: "lagging"}, {ID: "ready"}}
	fs.onAccepted("dead", "", request(10, 1, 10))
	since := time.Now()
	time.Sleep(pollPause)
	fs.onAccepted("lagging", "", request(9, 1, 9))
	if got := must(fs.successor(voters, 10, since)); got != nil {
		t.Errorf("got %s", got.ID)
	}
	fs.onAccepted("ready", "", request(10, 1, 10))
	if got := must(fs.successor(voters, 10, since)); got.ID != "ready" {
		t.Errorf("got %s", got.ID)
	}
	fs.onUnreachable("dead")
	if _, err := fs.successor(voters[:1], 10, since); err == nil {
		t.Error("it waits for a dead voter")
	}
}

func TestSendsNothingToAnotherMemberAtTheAddress(t *testing.T) {
	current, fake := startFollower(t), newFakePeer(acceptAll)
	for id, at := range map[string]string{"a": current.options.Address, fake.address: fake.address} {
		sender, address := newTransport(newNetwork(), &storage{}), raft.ServerAddress(at)
		heartbeat := heartbeatOf(sender.network.options, 1)
		check(sender.AppendEntries(raft.ServerID(id), address, heartbeat, &raft.AppendEntriesResponse{})) // fills the pool
		for _, err := range []error{
			sender.AppendEntries("c", address, heartbeat, &raft.AppendEntriesResponse{}),
			sender.RequestPreVote("c", address, &raft.RequestPreVoteRequest{}, &raft.RequestPreVoteResponse{}),
			sender.RequestVote("c", address, &raft.RequestVoteRequest{}, &raft.RequestVoteResponse{}),
			sender.TimeoutNow("c", address, &raft.TimeoutNowRequest{}, &raft.TimeoutNowResponse{}),
			sender.InstallSnapshot("c", address, &raft.InstallSnapshotRequest{}, nil, strings.NewReader("")),
		} {
			if err == nil || !strings.Contains(err.Error(), "leads to") {
				t.Errorf("%s has answered for c: %v", id, err)
			}
		}
	}
}

func TestLimitsOnlyTheTimeWithoutProgress(t *testing.T) {
	t.Parallel()
	own, other := net.Pipe()
	conn := timedConn{own, time.Second}
	go func() {
		for range 8 {
			time.Sleep(200 * time.Millisecond)
			io.CopyN(io.Discard, other, writeBytesMax)
		}
	}()
	must(conn.Write(make([]byte, 8*writeBytesMax)))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}
