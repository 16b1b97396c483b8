package main

import (
	"errors"
	"path/filepath"
	"testing"
	"time"
)

func TestSpacesSnapshotsByTheSizeOfTheLastOne(t *testing.T) {
	const stateBytes = 1000
	for name, c := range map[string]struct {
		everyMax            uint64
		entryBytes, entries int
	}{
		"large entries wait for the minimum": {20, stateBytes, 5},
		"others wait for the size":           {20, stateBytes / 10, 10},
		"small ones wait for the maximum":    {20, 1, 20},
		"a fixed interval ignores the size":  {5, 1, 5},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := optionsOf(t, 20)
			o.SnapshotEvery, o.SnapshotEveryMax = 5, c.everyMax
			p := startLeader(t, o)
			index := must(p.ask(kindPropose, make([]byte, stateBytes)))
			must(p.ask(kindCompact, index))
			before := p.snapshots.Load()
			for range c.entries - 1 {
				must(p.ask(kindPropose, make([]byte, c.entryBytes)))
			}
			if time.Sleep(5 * o.election()); p.snapshots.Load() != before {
				t.Fatal("the snapshot is early")
			}
			must(p.ask(kindPropose, make([]byte, c.entryBytes)))
			until(t, "it takes a snapshot", func() bool { return p.snapshots.Load() > before })
		})
	}
}

func isRefusal(err error) bool {
	known, _ := errors.AsType[failure](err)
	return known.code == refused
}

func TestDoesNotRefuseARestoreThatAHandoverFollows(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	a := nodes[0]
	a.mutex.Lock() // Raft waits for the snapshot's bytes
	a.offered = "backup"
	outcome := make(chan error)
	go func() {
		_, err := a.ask(kindReplace, long(1), long(100), long(uint64(len("backup"))))
		outcome <- err
	}()
	until(t, "Raft stores the snapshot", func() bool {
		return len(must(filepath.Glob(filepath.Join(a.node.storage.snapshotsDir, "*.tmp")))) > 0
	})
	a.node.raft.LeadershipTransfer() // is queued before the entry that follows the snapshot
	a.mutex.Unlock()
	if err := <-outcome; isRefusal(err) {
		t.Errorf("got the refusal %v", err)
	}
	for _, p := range nodes {
		p.expect(&p.state, "backup")
	}
}

func TestRefusesARestoreWhoseSnapshotCannotBeRead(t *testing.T) {
	t.Parallel()
	p := startLeader(t, optionsOf(t, 20))
	must(p.ask(kindPropose, []byte("kept")))
	p.refusesSnapshots.Store(true)
	if _, err := p.ask(kindReplace, long(1), long(100), long(1)); !isRefusal(err) {
		t.Errorf("got %v", err)
	}
	must(p.ask(kindPropose, []byte("!")))
	p.expect(&p.state, "kept!")
}
