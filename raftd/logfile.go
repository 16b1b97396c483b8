package main

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	bolt "go.etcd.io/bbolt"
)

// logFile is the Bolt file with Raft's log and votes. Bolt keeps deleted values in its free pages, and never shrinks
// (see "Caveats & Limitations" in its README), so the file can be rewritten while Raft runs.
type logFile struct {
	path    string
	options *bolt.Options
	mutex   sync.RWMutex
	store   *raftboltdb.BoltStore
}

func openLogFile(path string, lockTimeout time.Duration) (*logFile, error) {
	f := &logFile{path: path, options: &bolt.Options{Timeout: lockTimeout}}
	return f, f.open()
}

func (f *logFile) open() error {
	store, err := raftboltdb.New(raftboltdb.Options{Path: f.path, BoltOptions: f.options})
	if err == nil {
		f.store = store
	}
	return err
}

// rewrite replaces the file by a copy without its free pages. Raft waits meanwhile.
func (f *logFile) rewrite() error {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if err := f.store.Close(); err != nil {
		return err
	}
	err := f.replaceByCopy()
	if openErr := f.open(); openErr != nil {
		return openErr
	}
	return err
}

func (f *logFile) replaceByCopy() error {
	temporary := f.path + ".tmp"
	if err := os.RemoveAll(temporary); err != nil {
		return err
	}
	if err := f.copyTo(temporary); err != nil {
		return errors.Join(err, os.RemoveAll(temporary))
	}
	if err := rename(temporary, f.path); err != nil {
		return err
	}
	return syncDir(filepath.Dir(f.path))
}

// Tests replace it by one that refuses open files, as Windows does.
var rename = os.Rename

// copyTo closes both files before it returns.
func (f *logFile) copyTo(path string) error {
	from, err := bolt.Open(f.path, 0o600, f.options)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		return err
	}
	const transactionBytes = 64 << 20
	return errors.Join(bolt.Compact(to, from, transactionBytes), to.Close())
}

func syncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil // it cannot sync a folder, so Raft does not either (Close in file_snapshot.go)
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}

// use keeps the file from being rewritten until the function that it returns is called.
func (f *logFile) use() func() {
	f.mutex.RLock()
	return f.mutex.RUnlock
}

// The methods of raft.LogStore and raft.StableStore.

func (f *logFile) FirstIndex() (uint64, error) {
	defer f.use()()
	return f.store.FirstIndex()
}

func (f *logFile) LastIndex() (uint64, error) {
	defer f.use()()
	return f.store.LastIndex()
}

func (f *logFile) GetLog(index uint64, entry *raft.Log) error {
	defer f.use()()
	return f.store.GetLog(index, entry)
}

func (f *logFile) StoreLogs(entries []*raft.Log) error {
	defer f.use()()
	return f.store.StoreLogs(entries)
}

func (f *logFile) DeleteRange(first, last uint64) error {
	defer f.use()()
	return f.store.DeleteRange(first, last)
}

func (f *logFile) Get(key []byte) ([]byte, error) {
	defer f.use()()
	return f.store.Get(key)
}

func (f *logFile) Set(key, value []byte) error {
	defer f.use()()
	return f.store.Set(key, value)
}

func (f *logFile) GetUint64(key []byte) (uint64, error) {
	defer f.use()()
	return f.store.GetUint64(key)
}

func (f *logFile) SetUint64(key []byte, value uint64) error {
	defer f.use()()
	return f.store.SetUint64(key, value)
}
