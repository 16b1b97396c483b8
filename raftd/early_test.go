package main

// Clusters on disks that lose what was not synced, and whose syncs a test can hold up.

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"
)

type volatileDisk struct {
	*vfs.MemFS
	dir string
	// Each sync of a journal takes it for reading.
	syncs   sync.RWMutex
	waiting atomic.Int32
}

// startOnVolatileDisks returns three nodes, the leader first, and their disks.
func startOnVolatileDisks(t *testing.T) (nodes []*process, disks []*volatileDisk) {
	nodes = startClusterOn(t, func(o options) vfs.FS {
		d := &volatileDisk{MemFS: newDisk(o.Dir), dir: o.Dir}
		disks = append(disks, d)
		return onOperation(d.MemFS, func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileSyncData && strings.HasSuffix(op.Path, ".log") {
				d.waiting.Add(1)
				defer d.waiting.Add(-1)
				d.syncs.RLock()
				defer d.syncs.RUnlock()
			}
			return nil
		})
	})
	untilIdle(t, nodes)
	return nodes, disks
}

func (d *volatileDisk) holdSyncs() func() {
	d.syncs.Lock()
	return sync.OnceFunc(d.syncs.Unlock)
}

// synced returns what the log would have after a power failure.
func (d *volatileDisk) synced() *logStore {
	return must(openQuietly(d.CrashClone(vfs.CrashCloneCfg{}), d.dir))
}

func (d *volatileDisk) hasSynced(text string) bool {
	s := d.synced()
	defer s.close()
	return strings.Contains(textOf(s), text)
}

func (p *process) proposeLater(text string) chan struct{} {
	answered := make(chan struct{})
	go func() {
		if _, err := p.ask(kindPropose, []byte(text)); err == nil {
			close(answered)
		}
	}()
	return answered
}

func TestSendsAnEntryWhileItSyncsAndCommitsItOnlyOnAMajorityOfDisks(t *testing.T) {
	t.Parallel()
	for synced := range 3 {
		nodes, disks := startOnVolatileDisks(t)
		var resume []func()
		for _, d := range disks {
			resume = append(resume, d.holdSyncs())
			defer resume[len(resume)-1]()
		}
		before := nodes[0].node.raft.LastIndex()
		answered := nodes[0].proposeLater("entry")
		for _, d := range disks {
			until(t, "all sync at the same time", func() bool { return d.waiting.Load() > 0 })
		}

		resume[synced]()
		until(t, "one has synced", func() bool { return disks[synced].hasSynced("entry") })
		if isClosedWithin(answered, 300*time.Millisecond) {
			t.Fatalf("it was answered when only node %d had synced it", synced)
		}
		for i, p := range nodes {
			if p.node.raft.CommitIndex() > before || disks[i].hasSynced("entry") != (i == synced) {
				t.Fatalf("node %d has committed or synced the entry, but only node %d should have synced it", i, synced)
			}
		}

		resume[0]()
		resume[max(synced, 1)]()
		if !isClosedWithin(answered, testTimeout) {
			t.Fatal("a majority has not committed it")
		}
	}
}

func TestAPowerFailureOfAllNodesLosesNoAnsweredEntry(t *testing.T) {
	t.Parallel()
	nodes, disks := startOnVolatileDisks(t)
	var writers sync.WaitGroup
	for writer := range 4 {
		writers.Go(func() {
			for i := range 25 {
				text := fmt.Sprintf("<%d.%d>", writer, i)
				must(nodes[0].ask(kindPropose, []byte(text)))
				var clones []*vfs.MemFS
				for _, d := range disks {
					clones = append(clones, d.CrashClone(vfs.CrashCloneCfg{}))
				}
				copies := 0
				for k, clone := range clones {
					s := must(openQuietly(clone, disks[k].dir))
					copies += strings.Count(textOf(s), text)
					check(s.close())
				}
				if copies < 2 {
					t.Errorf("%s was answered with %d synced copies", text, copies)
				}
			}
		})
	}
	writers.Wait()
}

func TestALeaderThatLosesAnEntryWhichItHasSentGetsItBack(t *testing.T) {
	t.Parallel()
	nodes, disks := startOnVolatileDisks(t)
	resume := disks[0].holdSyncs()
	defer resume()
	nodes[0].proposeLater("early")
	for _, d := range disks[1:] {
		until(t, "the follower has it", func() bool { return d.hasSynced("early") })
	}
	crashed := disks[0].CrashClone(vfs.CrashCloneCfg{})
	nodes[0].node.raft.Shutdown()
	check(nodes[0].node.network.Listener.Close())

	restarted := &process{t: t, options: nodes[0].options, files: crashed}
	restarted.startWithin()
	nodes[0] = restarted
	commitOnAny(t, nodes, "later")
	for _, p := range nodes {
		p.expect(&p.state, "earlylater")
	}
}

func TestUsesAnEarlyResponseOnceAndOnlyForTheSameEntries(t *testing.T) {
	inTerm := func(term uint64, r raft.AppendEntriesRequest) raft.AppendEntriesRequest { r.Term = term; return r }
	sent := inTerm(2, request(10, 2, 9, 2, 2))
	for name, one := range map[string]struct {
		address        raft.ServerAddress
		request        raft.AppendEntriesRequest
		isUsed, isKept bool
	}{
		"the same":        {"b:1", sent, true, false},
		"more entries":    {"b:1", inTerm(2, request(10, 2, 10, 2, 2, 2)), true, false},
		"before the sync": {"b:1", inTerm(2, request(10, 2, 10)), false, true},
		"fewer entries":   {"b:1", inTerm(2, request(10, 2, 10, 2)), false, false},
		"a later place":   {"b:1", inTerm(2, request(14, 2, 10)), false, false},
		"another term":    {"b:1", inTerm(3, sent), false, false},
		"another address": {"b:2", sent, false, false},
	} {
		var sender transport
		sender.early.Store(raft.ServerID("b"), &earlyRequest{address: "b:1", request: sent})
		isUsed := sender.takeEarly("b", one.address, &one.request) != nil
		if isKept := sender.takeEarly("b", "b:1", &sent) != nil; isUsed != one.isUsed || isKept != one.isKept {
			t.Errorf("%s: used: %v, kept: %v", name, isUsed, isKept)
		}
	}
}
