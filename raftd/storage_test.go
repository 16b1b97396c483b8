package main

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestReadsNoDeletedEntryFromTheCache(t *testing.T) {
	s := openTestStorage(optionsOf(t, 100))
	defer s.close()
	check(s.StoreLogs(request(0, 0, 0, 1, 1).Entries))
	check(s.DeleteRange(2, 2))
	if err := s.GetLog(2, &raft.Log{}); err != raft.ErrLogNotFound {
		t.Errorf("got %v", err)
	}
}

func TestCachesALargeEntryWhileItIsTheLastOne(t *testing.T) {
	s := openTestStorage(optionsOf(t, 100))
	defer s.close()
	large := make([]byte, cachedBytesMax+1)
	isCached := func(index uint64) bool {
		var entry raft.Log
		check(s.GetLog(index, &entry))
		return &entry.Data[0] == &large[0] // the file would return a copy
	}
	check(s.StoreLogs([]*raft.Log{{Index: 1}, {Index: 2, Data: large}}))
	if check(s.DeleteRange(1, 1)); !isCached(2) {
		t.Error("the last entry is read from the file")
	}
	if check(s.StoreLog(&raft.Log{Index: 3})); isCached(2) {
		t.Error("an earlier large entry stays in memory")
	}
}

func TestDeletesUnfinishedSnapshots(t *testing.T) {
	o := optionsOf(t, 100)
	unfinished := filepath.Join(o.Dir, "snapshots", "2-7-1.tmp")
	check(os.MkdirAll(unfinished, 0o700))
	start(t, o)
	if _, err := os.Stat(unfinished); err == nil {
		t.Error("it is still there")
	}
}

func addSnapshot(s *storage, index uint64) *raft.SnapshotMeta {
	_, transport := raft.NewInmemTransport("")
	sink := must(s.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 0, transport))
	must(sink.Write([]byte("state")))
	check(sink.Close())
	return must(s.List())[0]
}

func TestRefusesToStartWithoutTheSnapshotThatHasReplacedEntries(t *testing.T) {
	compact := func(upTo uint64) func(*storage) {
		return func(s *storage) {
			check(s.StoreLogs(request(0, 0, 0, 1, 1, 1, 1).Entries))
			addSnapshot(s, 1)
			addSnapshot(s, 4)
			check(s.deleteEntries(upTo))
		}
	}
	for name, one := range map[string]struct {
		write     func(*storage)
		isRefused bool
	}{
		"an empty log":                  {compact(4), true},
		"a shortened log":               {compact(2), true},
		"an installed snapshot":         {func(s *storage) { check(s.trimFor(addSnapshot(s, 4))) }, true},
		"a log after an older snapshot": {compact(1), false},
	} {
		for _, file := range []string{"meta.json", "state.bin"} {
			o := optionsOf(t, 100)
			s := openTestStorage(o)
			one.write(s)
			check(s.close())
			s = openTestStorage(o) // the intact folder opens
			newest := must(s.List())[0].ID
			check(s.close())
			check(os.Truncate(filepath.Join(o.Dir, snapshotsName, newest, file), 3))
			s, err := openStorage(vfs.Default, o, hclog.NewNullLogger())
			if err == nil {
				check(s.close())
			}
			if (codeOf(err) == damaged) != one.isRefused {
				t.Errorf("with %s and a damaged %s, got %v", name, file, err)
			}
		}
	}
}

func TestKeepsSnapshotsPrivateInAnExistingFolder(t *testing.T) {
	for _, existing := range []string{".", "snapshots"} {
		o := optionsOf(t, 100)
		check(os.MkdirAll(filepath.Join(o.Dir, existing), 0o755))
		check(os.Chmod(filepath.Join(o.Dir, existing), 0o755))
		start(t, o)
		if mode := must(os.Stat(filepath.Join(o.Dir, "snapshots"))).Mode().Perm(); mode != 0o700 {
			t.Errorf("with an existing %q, the snapshots have mode %o", existing, mode)
		}
	}
}

func TestEndsIfItCannotWriteItsLog(t *testing.T) {
	s := startFollower(t, "sh", "-c", `ulimit -f 1024 && exec "$@"`, "sh")
	large := request(1, 1, 0, 2)
	large.Entries[0].Data = make([]byte, 2<<20)
	s.accepts(2, large)
	s.expectEnd("cannot write to the log")
}

func TestLimitsTheLogInBytes(t *testing.T) {
	p := startLeader(t, optionsOf(t, 100))
	p.ignoresEntries.Store(true)
	entry := make([]byte, groupBytesMax)
	const entriesMax = tailBytesMax / groupBytesMax
	for range 3 * entriesMax {
		must(p.ask(kindPropose, entry))
	}
	until(t, "it has deleted entries", func() bool { return p.status().FirstIndex > entriesMax/2 })
	if s := p.status(); s.LastIndex-s.FirstIndex < entriesMax-2 {
		t.Errorf("it keeps too few entries for its followers: %+v", s)
	}
}

func TestAsksAHaltedMachineForSnapshotsAtGrowingIntervals(t *testing.T) {
	o := optionsOf(t, 10)
	o.SnapshotEvery = 5
	p := startLeader(t, o)
	p.refusesSnapshots.Store(true)
	begin := time.Now()
	for range o.SnapshotEvery {
		must(p.ask(kindPropose, []byte("x")))
	}
	until(t, "it has asked 7 times", func() bool { return p.snapshots.Load() >= 7 })
	if time.Since(begin) < 60*o.election() {
		t.Error("the intervals have not doubled")
	}
}

func TestRepeatsWhatRaftRefusesWhileMembersChange(t *testing.T) {
	config := raft.DefaultConfig()
	config.LocalID, config.LogOutput = "a", io.Discard
	store := raft.NewInmemStore()
	address, transport := raft.NewInmemTransport("")
	r := must(raft.NewRaft(config, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), transport))
	defer r.Shutdown()
	check(r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: address}}}).Error())
	<-r.LeaderCh()
	check(r.Barrier(0).Error())
	check(r.AddNonvoter("b", "b", 0, 0).Error())
	// This state machine is not given changes of the members, so it passes one only with the next entry.
	n := node{options: options{ElectionMs: 10, RequestMs: 60_000}}
	attempts := 0
	err := n.whenStable(func() error {
		if attempts++; attempts == 2 {
			check(r.Barrier(0).Error())
		}
		return r.Snapshot().Error()
	})
	if err != nil || attempts != 2 {
		t.Errorf("got %v after %d attempts", err, attempts)
	}
}
