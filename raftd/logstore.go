package main

// Raft's log and votes are in Pebble. src/log/format/format.md#rafts-folder has the keys.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
)

const (
	statePrefix = 'c'
	entryPrefix = 'l'
	tallySuffix = 't'

	entryKeyBytes    = 9
	entryHeaderBytes = 9
)

func stateKey(name []byte) []byte { return append([]byte{statePrefix}, name...) }

func entryKey(index uint64) []byte { return binary.BigEndian.AppendUint64([]byte{entryPrefix}, index) }

// tallyKey follows the key of an entry. Under a fixed key, the tally would make each of Pebble's tables overlap all
// others, and compactions would rewrite the entries.
func tallyKey(index uint64) []byte { return append(entryKey(index), tallySuffix) }

// Raft recognises a missing key by this text (NewRaft in api.go).
var errNoKey = errors.New("not found")

// logStore is Raft's LogStore and StableStore. Each write is atomic, and is synced before it returns.
type logStore struct {
	folder *logFolder
	// Changes after a write is synced. Reading it never waits for the disk.
	contents atomic.Pointer[contents]
	writing  sync.Mutex
	// A rewrite locks it to replace db.
	mutex sync.RWMutex
	db    *pebble.DB
}

// openLogStore creates the log, migrates it from Bolt, or verifies it. It takes over the folder, also if it fails.
func openLogStore(folder *logFolder) (*logStore, error) {
	s := &logStore{folder: folder}
	var err error
	switch {
	case folder.hasBolt:
		err = s.migrate()
	case folder.generation == 0:
		err = s.replaceBy(func(visitor) error { return nil })
	default:
		err = s.load()
	}
	if err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func (s *logStore) migrate() error {
	return s.replaceBy(func(v visitor) error {
		old, err := openBolt(s.folder.path(logFileName), s.folder.lockTimeout)
		if err != nil {
			return err
		}
		defer old.Close() // Windows cannot replace an open file
		return old.scan(v)
	})
}

func (s *logStore) load() (err error) {
	found, err := s.verify()
	if err != nil {
		return damageOf(s.folder.current(), err)
	}
	s.contents.Store(found)
	if s.db, err = s.folder.openPebble(s.folder.current(), false); err != nil {
		return err
	}
	return s.folder.removeOthers()
}

// verify reads the whole log, so that Pebble checks every checksum. It opens the log read-only, because Pebble would
// otherwise delete the files that it has not understood.
func (s *logStore) verify() (*contents, error) {
	db, err := s.folder.openPebble(s.folder.current(), true)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	found := newContents()
	newest, err := scan(db, visitor{
		state: func(name, value []byte) error { found.set(name, value); return nil },
		entry: func(entry *raft.Log) error { found.add(entry); return nil },
	})
	if err != nil {
		return nil, err
	}
	found.writes = newest.writes
	return found, found.check(newest, s.folder.writes)
}

// visitor gets the contents of a log. The bytes are valid only during a call.
type visitor struct {
	state func(name, value []byte) error
	entry func(*raft.Log) error
}

// scan visits a log, and returns its newest tally.
func scan(db *pebble.DB, v visitor) (newest tally, err error) {
	it, err := db.NewIter(nil)
	if err != nil {
		return newest, err
	}
	for isValid := it.First(); isValid && err == nil; isValid = it.Next() {
		switch key, value := it.Key(), it.Value(); {
		case key[0] == statePrefix:
			err = v.state(key[1:], value)
		case len(key) == entryKeyBytes && len(value) >= entryHeaderBytes:
			entry := decodeEntry(binary.BigEndian.Uint64(key[1:]), value)
			err = v.entry(&entry)
		case len(key) == entryKeyBytes+1 && len(value) == tallyBytes:
			if one := decodeTally(value); one.writes > newest.writes {
				newest = one
			}
		default:
			err = fmt.Errorf("the key %x has no valid value", key)
		}
	}
	return newest, errors.Join(err, it.Close())
}

func decodeEntry(index uint64, value []byte) raft.Log {
	term, kind := binary.BigEndian.Uint64(value), raft.LogType(value[8])
	return raft.Log{Index: index, Term: term, Type: kind, Data: value[entryHeaderBytes:]}
}

// putEntry omits Extensions, which raftd never sets, and AppendedAt, which Raft uses only for a metric (log.go).
func putEntry(batch *pebble.Batch, entry *raft.Log) error {
	put := batch.SetDeferred(entryKeyBytes, entryHeaderBytes+len(entry.Data))
	copy(put.Key, entryKey(entry.Index))
	binary.BigEndian.PutUint64(put.Value, entry.Term)
	put.Value[8] = byte(entry.Type)
	copy(put.Value[entryHeaderBytes:], entry.Data)
	return put.Finish()
}

// replaceBy copies a log into a new folder of Pebble, and switches to that.
func (s *logStore) replaceBy(source func(visitor) error) error {
	path, err := s.folder.createNext()
	if err != nil {
		return err
	}
	db, err := s.folder.openPebble(path, false)
	if err != nil {
		return err
	}
	copied, err := fill(db, source)
	if err != nil {
		return errors.Join(err, db.Close(), s.folder.files.RemoveAll(path))
	}
	if err := s.folder.switchToNext(copied.writes); err != nil {
		return errors.Join(err, db.Close())
	}
	if s.db != nil {
		err = s.db.Close()
	}
	s.db = db
	s.contents.Store(copied)
	return errors.Join(err, s.folder.removeOthers())
}

// fill syncs only its last write. That covers the others, since Pebble syncs a journal before it begins the next one
// (rotateWAL in its db.go).
func fill(db *pebble.DB, source func(visitor) error) (*contents, error) {
	copied := newContents()
	err := source(visitor{
		state: func(name, value []byte) error {
			copied.set(name, value)
			return db.Set(stateKey(name), value, pebble.NoSync)
		},
		entry: func(entry *raft.Log) error {
			copied.add(entry)
			batch := db.NewBatch()
			defer batch.Close()
			if err := putEntry(batch, entry); err != nil {
				return err
			}
			return batch.Commit(pebble.NoSync)
		},
	})
	if err != nil {
		return nil, err
	}
	copied.writes = 1
	return copied, db.Set(tallyKey(copied.last()), copied.tally().encode(), pebble.Sync)
}

// rewrite moves the log to files that have never held a deleted entry. Pebble keeps those in its tables until a
// compaction, and in the journals that it reuses (Create in its wal/standalone_manager.go). Raft waits meanwhile.
func (s *logStore) rewrite() error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.replaceBy(func(v visitor) error {
		_, err := scan(s.db, v)
		return err
	})
}

func (s *logStore) bytes() int64 {
	s.mutex.RLock()
	defer s.mutex.RUnlock()
	return int64(s.db.Metrics().DiskSpaceUsage())
}

// bytesOf estimates the size of a range of entries. It omits the newest few MiB, which are in no table yet.
func (s *logStore) bytesOf(first, last uint64) uint64 {
	s.mutex.RLock()
	defer s.mutex.RUnlock()
	bytes, _ := s.db.EstimateDiskUsage(entryKey(first), entryKey(last)) // after a failure, the entries stay
	return bytes
}

func (s *logStore) close() (err error) {
	if s.db != nil {
		err = s.db.Close()
	}
	return errors.Join(err, s.folder.close())
}

// write commits a change together with the tally of its result.
func (s *logStore) write(change func(*pebble.Batch, *contents) error) error {
	s.mutex.RLock()
	defer s.mutex.RUnlock()
	s.writing.Lock()
	defer s.writing.Unlock()
	batch, next := s.db.NewBatch(), s.contents.Load().next()
	defer batch.Close()
	if err := change(batch, next); err != nil {
		return err
	}
	if err := batch.Set(tallyKey(next.last()), next.tally().encode(), nil); err != nil {
		return err
	}
	if err := batch.Commit(pebble.Sync); err != nil {
		return err
	}
	s.contents.Store(next)
	return s.folder.noteWrites(next.writes)
}

// The methods of raft.LogStore and raft.StableStore.

func (s *logStore) FirstIndex() (uint64, error) { return s.contents.Load().first(), nil }

func (s *logStore) LastIndex() (uint64, error) { return s.contents.Load().last(), nil }

func (s *logStore) GetLog(index uint64, entry *raft.Log) error {
	s.mutex.RLock()
	defer s.mutex.RUnlock()
	value, closer, err := s.db.Get(entryKey(index))
	if err == pebble.ErrNotFound {
		return raft.ErrLogNotFound
	}
	if err != nil {
		return err
	}
	*entry = decodeEntry(index, bytes.Clone(value))
	return closer.Close()
}

func (s *logStore) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

func (s *logStore) StoreLogs(entries []*raft.Log) error {
	return s.write(func(batch *pebble.Batch, next *contents) error {
		for _, entry := range entries {
			next.add(entry)
			if err := putEntry(batch, entry); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *logStore) DeleteRange(first, last uint64) error {
	if first > last {
		return nil
	}
	return s.write(func(batch *pebble.Batch, next *contents) error {
		next.remove(first, last)
		return batch.DeleteRange(entryKey(first), append(entryKey(last), tallySuffix+1), nil)
	})
}

func (s *logStore) Get(name []byte) ([]byte, error) {
	if value, isFound := s.contents.Load().state[string(name)]; isFound {
		return value, nil
	}
	return nil, errNoKey
}

func (s *logStore) Set(name, value []byte) error {
	return s.write(func(batch *pebble.Batch, next *contents) error {
		next.state = maps.Clone(next.state)
		next.set(name, value)
		return batch.Set(stateKey(name), value, nil)
	})
}

func (s *logStore) GetUint64(name []byte) (uint64, error) {
	value, err := s.Get(name)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

func (s *logStore) SetUint64(name []byte, value uint64) error { return s.Set(name, long(value)) }
