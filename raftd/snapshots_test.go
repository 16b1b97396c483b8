package main

import (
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
