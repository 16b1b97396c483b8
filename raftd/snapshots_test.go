package main

import (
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

func TestAPendingSnapshotDoesNotReplaceTheLeadersNewerOne(t *testing.T) {
	s := startFollower(t)
	s.append(2, request(1, 1, 2, 2))
	s.expect(&s.state, "2")
	s.mutex.Lock() // Node does not answer the request for its snapshot
	outcome := make(chan error)
	go func() {
		_, err := s.ask(kindCompact, long(2))
		outcome <- err
	}()
	until(t, "Raft begins to store the snapshot", func() bool {
		return len(must(filepath.Glob(filepath.Join(s.options.Dir, "snapshots", "*.tmp")))) > 0
	})
	s.install(2, 10, "newer")
	s.mutex.Unlock()
	check(<-outcome)
	s.expect(&s.state, "newer")
	if index := s.status().SnapshotIndex; index != 10 {
		t.Errorf("Raft takes the snapshot at %d for its newest", index)
	}
}
