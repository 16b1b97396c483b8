package main

import (
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

const (
	chunkBytes    = 1 << 20
	groupBytesMax = 4 << 20
)

// machine is the state machine in the process at the other end of the link. Raft calls ApplyBatch, Snapshot and Restore
// from one goroutine (runFSM in fsm.go).
type machine struct {
	link *link
	// Is called with the newest committed entry, before Node applies it.
	onCommitted func(*raft.Log)
	// The index of the newest command that was sent to Node.
	delivered atomic.Uint64
	mutex     sync.Mutex
	source    io.Reader // the snapshot that Node is restoring
}

func (m *machine) Apply(entry *raft.Log) any { return m.ApplyBatch([]*raft.Log{entry})[0] }

func (m *machine) ApplyBatch(entries []*raft.Log) []any {
	m.onCommitted(entries[len(entries)-1])
	for _, group := range splitBySize(entries) {
		m.apply(group)
	}
	return make([]any, len(entries))
}

func (m *machine) apply(entries []*raft.Log) {
	var parts [][]byte
	for _, entry := range entries {
		if entry.Type == raft.LogCommand {
			parts = append(parts, long(entry.Index), long(entry.Term), short(uint32(len(entry.Data))), entry.Data)
			m.delivered.Store(entry.Index)
		}
	}
	if len(parts) > 0 {
		m.deliver(kindApply, parts...)
	}
}

// splitBySize returns at least one group. A group has at most groupBytesMax, or a single entry.
func splitBySize(entries []*raft.Log) (groups [][]*raft.Log) {
	first, size := 0, 0
	for i, entry := range entries {
		if i > first && size+len(entry.Data) > groupBytesMax {
			groups = append(groups, entries[first:i])
			first, size = i, 0
		}
		size += len(entry.Data)
	}
	return append(groups, entries[first:])
}

// deliver fails only if Node has gone, and then waits for the end of this process. It must not return: Raft would count
// entries as applied, and panics if a restore fails on the leader (restoreUserSnapshot in raft.go).
func (m *machine) deliver(kind byte, parts ...[]byte) {
	if _, err := m.link.ask(nil, kind, parts...); err != nil {
		select {}
	}
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	handle, err := m.link.ask(nil, kindSnapshot)
	if err != nil {
		return nil, err
	}
	return &snapshot{link: m.link, handle: handle}, nil
}

func (m *machine) Restore(source io.ReadCloser) error {
	m.setSource(source)
	defer m.setSource(nil)
	m.deliver(kindRestore)
	return nil
}

func (m *machine) setSource(source io.Reader) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.source = source
}

// nextChunk returns the next bytes of the snapshot that Node is restoring; none at its end.
func (m *machine) nextChunk() ([]byte, error) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.source == nil {
		return nil, fail(refused, "no snapshot is being restored")
	}
	return io.ReadAll(io.LimitReader(m.source, chunkBytes))
}

// snapshot reads the bytes that Node holds under a handle.
type snapshot struct {
	link   *link
	handle []byte
	rest   []byte
}

func (s *snapshot) Read(into []byte) (n int, err error) {
	if len(s.rest) == 0 {
		if s.rest, err = s.link.ask(nil, kindRead, s.handle); err != nil {
			return 0, err
		}
		if len(s.rest) == 0 {
			return 0, io.EOF
		}
	}
	n = copy(into, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// Persist runs while later entries are applied. Raft closes or cancels the sink (takeSnapshot in snapshot.go).
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	_, err := io.Copy(sink, s)
	return err
}

func (s *snapshot) Release() { s.link.send(kindRelease, 0, s.handle) }
