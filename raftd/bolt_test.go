package main

// test/integration/fsm/raft/bolt-log.test.ts migrates folders that the raftd of memoir 0.13 has written.

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"
)

const textOfBolt = "7 4/2/0:one 5/2/1: 9/7/0:two"

// writeBolt returns a folder with a log as hashicorp/raft-boltdb writes it.
func writeBolt(t *testing.T) string {
	dir := t.TempDir()
	db := must(bolt.Open(filepath.Join(dir, logFileName), 0o600, nil))
	defer db.Close()
	check(db.Update(func(tx *bolt.Tx) error {
		entries := must(tx.CreateBucket(boltEntries))
		for _, entry := range []raft.Log{
			{Index: 4, Term: 2, Data: []byte("one")},
			{Index: 5, Term: 2, Type: raft.LogNoop},
			{Index: 9, Term: 7, Data: []byte("two")},
		} {
			var value []byte
			check(codec.NewEncoderBytes(&value, &codec.MsgpackHandle{}).Encode(entry))
			check(entries.Put(long(entry.Index), value))
		}
		return must(tx.CreateBucket(boltState)).Put(keyTerm, long(7))
	}))
	return dir
}

func TestLosesNothingWhereverAMigrationEnds(t *testing.T) {
	// Bolt reads the real file, and all else happens on a simulated disk that has a copy.
	dir := writeBolt(t)
	path := filepath.Join(dir, logFileName)
	original, disk := must(os.ReadFile(path)), newDisk(dir)
	file := must(disk.Create(path, vfs.WriteCategoryUnspecified))
	must(file.Write(bytes.Clone(original)))
	check(errors.Join(file.Sync(), file.Close(), must(disk.OpenDir(dir)).Sync()))

	var crashes []*vfs.MemFS
	var mutex sync.Mutex
	random := rand.New(rand.NewPCG(1, 2))
	crash := func(errorfs.Op) error {
		mutex.Lock()
		defer mutex.Unlock()
		for _, percent := range []int{0, 100} { // a power failure, and a kill
			crashes = append(crashes, disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: random}))
		}
		return nil
	}
	check(must(openQuietly(onOperation(disk, crash), dir)).close())
	migrated := 0
	for _, crashed := range crashes {
		left := must(crashed.Open(path))
		if !bytes.Equal(must(io.ReadAll(left)), original) {
			migrated++
		}
		s := must(openQuietly(crashed, dir))
		if got := textOf(s); got != textOfBolt {
			t.Fatalf("got %q", got)
		}
		check(s.close())
	}
	if migrated == 0 || migrated == len(crashes) {
		t.Errorf("%d of %d crashes were after the commit point", migrated, len(crashes))
	}
}

func TestLeavesADamagedBoltFileAsItIs(t *testing.T) {
	for _, damage := range []func([]byte) []byte{
		func(data []byte) []byte { clear(data[:2*os.Getpagesize()]); return data },
		func(data []byte) []byte { clear(data[2*os.Getpagesize():]); return data },
		func(data []byte) []byte { return bytes.ReplaceAll(data, []byte("Index\x09"), []byte("Index\x08")) },
	} {
		dir := writeBolt(t)
		path := filepath.Join(dir, logFileName)
		edit(path, damage)
		before := must(os.ReadFile(path))
		_, err := openQuietly(vfs.Default, dir)
		if codeOf(err) != damaged || !bytes.Equal(must(os.ReadFile(path)), before) {
			t.Errorf("got %v", err)
		}
	}
}
