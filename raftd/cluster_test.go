package main

// Clusters in the test's process, where a test can hold up a node's disk.

import (
	"io"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// startCluster returns three nodes, the leader first.
func startCluster(t *testing.T) []*process {
	return startClusterOn(t, func(options) vfs.FS { return vfs.Default })
}

func startClusterOn(t *testing.T, filesOf func(options) vfs.FS) []*process {
	var all []*process
	founders := map[string]string{}
	for _, id := range []string{"a", "b", "c"} {
		o := optionsOf(t, 1000)
		o.ID, o.Bootstrap, founders[id] = id, founders, o.Address
		all = append(all, &process{t: t, options: o, files: filesOf(o)})
	}
	var starts sync.WaitGroup
	for _, p := range all {
		starts.Go(p.startWithin)
	}
	starts.Wait()
	until(t, "a leads", func() bool {
		_, err := all[0].ask(kindTransferTo, []byte(`{"id":"a"}`))
		return err == nil
	})
	must(all[0].ask(kindBarrier))
	return all
}

func (p *process) startWithin() {
	stdin, toRaftd := io.Pipe()
	fromRaftd, stdout := io.Pipe()
	s := newServer(newLink(stdin, stdout), p.files)
	go s.link.serve(math.MaxUint32, s.onRequest)
	p.link = newLink(fromRaftd, toRaftd)
	p.begin()
	p.node = s.node.Load()
	p.t.Cleanup(func() {
		p.node.raft.Shutdown()
		// Pebble would end the tests if it wrote to a folder that has been deleted.
		p.node.storage.mutex.Lock()
		p.node.storage.close()
	})
}

// stallDisk makes each access to the log wait, until the function that it returns is called.
func (p *process) stallDisk() func() {
	p.node.storage.mutex.Lock()
	return p.node.storage.mutex.Unlock
}

func (p *process) reportsStall() bool {
	return strings.Contains(string(must(p.ask(kindStatus))), "diskProblem")
}

// untilIdle waits until the leader knows that both followers have its whole log.
func untilIdle(t *testing.T, nodes []*process) {
	leader := nodes[0].node
	for _, p := range nodes[1:] {
		until(t, "the follower is idle", func() bool {
			next := &raft.Log{Index: leader.raft.LastIndex() + 1, Term: leader.raft.CurrentTerm()}
			_, isIdle := leader.followers.requestFor(voterAt(p.options.ID, p.options.Address), next)
			return isIdle
		})
	}
}

func commitOnAny(t *testing.T, nodes []*process, text string) {
	t.Helper()
	until(t, "a node commits", func() bool {
		for _, p := range nodes {
			if _, err := p.ask(kindPropose, []byte(text)); err == nil {
				return true
			}
		}
		return false
	})
}

func TestALeaderWithAStalledDiskGivesWayAndReturnsAsAFollower(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	a := nodes[0]
	untilIdle(t, nodes)
	resume := a.stallDisk()
	go a.ask(kindPropose, []byte("early")) // it reaches the followers, although the leader cannot store it
	commitOnAny(t, nodes[1:], "kept")
	a.expect(&a.leader, "")
	if _, err := a.ask(kindBarrier); err == nil || !a.reportsStall() {
		t.Error("it still serves reads, or says nothing")
	}
	if _, err := nodes[1].ask(kindRemove, []byte(`{"id":"c"}`)); err == nil || !strings.Contains(err.Error(), "stalled") {
		t.Errorf("it counts for the majority after a removal: %v", err)
	}
	resume()
	a.expect(&a.state, "earlykept")
}

func TestALeaderStepsDownIfTheDisksOfAMajorityStall(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	defer nodes[1].stallDisk()()
	defer nodes[2].stallDisk()()
	go nodes[0].ask(kindPropose, []byte("x"))
	until(t, "it says why", func() bool { return strings.Contains(string(must(nodes[0].ask(kindStatus))), "stalled disk") })
}

func TestASlowDiskCausesNoElection(t *testing.T) {
	t.Parallel()
	a := startCluster(t)[0]
	term := a.status().Term
	for range 3 {
		time.AfterFunc(a.options.silence()/2, a.stallDisk())
		must(a.ask(kindPropose, []byte("x")))
	}
	if a.status().Term != term {
		t.Error("there was an election")
	}
}

func TestALeaderStepsDownIfOnlyItsHeartbeatsArrive(t *testing.T) {
	t.Parallel()
	p := start(t, optionsOf(t, 1000, newFakePeer(func(command any) error {
		if r, ok := command.(*raft.AppendEntriesRequest); ok && !isHeartbeat(r) {
			return io.EOF
		}
		return nil
	})))
	p.expect(&p.leader, "a")
	p.expect(&p.leader, "")
}

func TestVotesAfterALeaderHasVanishedDuringASnapshot(t *testing.T) {
	t.Parallel()
	peer := newFakePeer(acceptAll)
	s := scripted{start(t, optionsOf(t, 1000, peer)), peer}
	s.expect(&s.leader, "a")
	data, sender := io.Pipe()
	defer sender.Close()
	r := raft.InstallSnapshotRequest{
		RPCHeader: s.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: 50, LastLogIndex: 99, LastLogTerm: 50,
		Configuration: raft.EncodeConfiguration(raft.Configuration{}), Size: 2 << 20,
	}
	go peer.InstallSnapshot("a", raft.ServerAddress(s.options.Address), &r, &raft.InstallSnapshotResponse{}, data)
	must(sender.Write(make([]byte, 1<<20)))
	until(t, "it holds an election", func() bool { return s.status().Term > 50 })
}

func TestARemovalCountsNoVoterWhoseDiskHasJustStalled(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	defer nodes[2].stallDisk()()
	if _, err := nodes[1].ask(kindRemove, []byte(`{"id":"b"}`)); err == nil || !strings.Contains(err.Error(), "no majority") {
		t.Errorf("got %v", err)
	}
}

func TestARemovalWaitsForTheNextLeader(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	nodes[0].node.raft.DemoteVoter("a", 0, 0).Error()
	must(nodes[1].ask(kindRemove, []byte(`{"id":"a"}`)))
}

func TestIsElectedAlthoughAVoteTakesLongerThanTheTimeout(t *testing.T) {
	t.Parallel()
	p := start(t, optionsOf(t, 200, newFakePeer(func(command any) error {
		if _, ok := command.(*raft.RequestVoteRequest); ok {
			time.Sleep(500 * time.Millisecond)
		}
		return nil
	})))
	p.expect(&p.leader, "a")
}
