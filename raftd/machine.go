package main

import (
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

const (
	chunkBytes    = 1 << 20
	groupBytesMax = 4 << 20
	// The approximate memory of an entry without its data.
	entryOverheadBytes = 256
)

// machine is the state machine in the process at the other end of the link. Raft calls ApplyBatch, Snapshot and Restore
// from one goroutine (runFSM in fsm.go).
type machine struct {
	link    *link
	backlog *backlog
	// Counts the snapshots that Raft has installed.
	restores atomic.Uint64
	// The size of the entries' data since a snapshot was last begun or restored.
	bytesSinceSnapshot atomic.Int64
	// Is called with the newest committed entry, before Node applies it.
	onCommitted func(*raft.Log)
	// The index of the newest command that was sent to Node.
	delivered atomic.Uint64
	mutex     sync.Mutex
	source    io.Reader // the snapshot that Node is restoring
}

func (m *machine) Apply(entry *raft.Log) any { return m.ApplyBatch([]*raft.Log{entry})[0] }

// ApplyBatch responds to each entry with a channel that is closed when it is on its way to Node.
func (m *machine) ApplyBatch(entries []*raft.Log) []any {
	m.onCommitted(entries[len(entries)-1])
	bytes := 0
	for _, entry := range entries {
		bytes += entryOverheadBytes + len(entry.Data)
		m.bytesSinceSnapshot.Add(int64(len(entry.Data)))
	}
	sent := make(chan struct{})
	m.backlog.add(bytes, func() {
		groups := splitBySize(entries)
		for _, group := range groups[:len(groups)-1] {
			m.apply(group, func() {})
		}
		m.apply(groups[len(groups)-1], func() { close(sent) })
	})
	return slices.Repeat([]any{(<-chan struct{})(sent)}, len(entries))
}

func (m *machine) apply(entries []*raft.Log, onSent func()) {
	var parts [][]byte
	for _, entry := range entries {
		if entry.Type == raft.LogCommand {
			parts = append(parts, long(entry.Index), long(entry.Term), short(uint32(len(entry.Data))), entry.Data)
			m.delivered.Store(entry.Index)
		}
	}
	if len(parts) == 0 {
		onSent()
		return
	}
	m.deliver(onSent, kindApply, parts...)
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

// deliver fails only if Node has gone, and then waits for the end of this process. It must not return: the entries
// would count as applied.
func (m *machine) deliver(onSent func(), kind byte, parts ...[]byte) {
	if _, err := m.link.askThen(onSent, nil, kind, parts...); err != nil {
		select {}
	}
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	m.bytesSinceSnapshot.Store(0)
	c := &capture{snapshot: snapshot{link: m.link}, machine: m, restores: m.restores.Load()}
	c.done = m.backlog.add(0, func() { c.handle, c.err = m.link.ask(nil, kindSnapshot) })
	return c, nil
}

// restore closes the source, and then the channel, when Node has restored it.
func (m *machine) restore(source io.ReadCloser) <-chan struct{} {
	m.restores.Add(1)
	m.bytesSinceSnapshot.Store(0)
	return m.backlog.add(0, func() {
		defer source.Close()
		m.setSource(source)
		defer m.setSource(nil)
		m.deliver(func() {}, kindRestore)
	})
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

// capture is a snapshot that Node takes when it has worked through the backlog before it.
type capture struct {
	snapshot
	machine  *machine
	restores uint64
	done     <-chan struct{}
	err      error
}

// Persist runs while later entries are applied. Raft closes or cancels the sink (takeSnapshot in snapshot.go).
func (c *capture) Persist(sink raft.SnapshotSink) error {
	if <-c.done; c.err != nil {
		return c.err
	}
	_, err := io.Copy(sink, c)
	if c.machine.restores.Load() != c.restores {
		return errors.New("a newer snapshot was installed meanwhile") // Raft would record this one as its newest
	}
	return err
}

func (c *capture) Release() {
	if <-c.done; c.err == nil {
		c.link.send(kindRelease, 0, c.handle)
	}
}
