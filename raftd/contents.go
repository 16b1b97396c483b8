package main

// Pebble takes some damage for a write that a crash has torn, and silently drops synced writes: at the end of its
// journal (replayWAL in its open.go), and anywhere in its manifest (load in its version_set.go). A node that has
// forgotten entries or votes can make its cluster lose committed entries. So a start checks two things:
//
//   - Each write stores a tally, with its own number and a checksum of what the log then has. The log must match its
//     newest tally. This reveals a write that is missing before others.
//   - raft.db has the number of a synced write (logfolder.go). The newest tally must not be older. This reveals a
//     missing end.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// span is a range of entries of one term.
type span struct{ first, last, term uint64 }

// contents summarises a log. An index and a term identify an entry (Raft's Log Matching Property).
type contents struct {
	spans  []span // sorted, and as long as possible
	state  map[string][]byte
	writes uint64
}

func newContents() *contents { return &contents{state: map[string][]byte{}} }

// next returns a copy for the next write. It shares the state.
func (c *contents) next() *contents { return &contents{slices.Clone(c.spans), c.state, c.writes + 1} }

func (c *contents) first() uint64 {
	if len(c.spans) == 0 {
		return 0
	}
	return c.spans[0].first
}

func (c *contents) last() uint64 {
	if len(c.spans) == 0 {
		return 0
	}
	return c.spans[len(c.spans)-1].last
}

func (c *contents) set(name, value []byte) { c.state[string(name)] = bytes.Clone(value) }

func (c *contents) add(entry *raft.Log) {
	added := span{entry.Index, entry.Index, entry.Term}
	if entry.Index > c.last() {
		c.append(added)
		return
	}
	c.remove(entry.Index, entry.Index)
	all := append(c.spans, added)
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	c.spans = nil
	for _, one := range all {
		c.append(one)
	}
}

func (c *contents) append(next span) {
	if end := len(c.spans) - 1; end >= 0 && c.spans[end].last+1 == next.first && c.spans[end].term == next.term {
		c.spans[end].last = next.last
	} else {
		c.spans = append(c.spans, next)
	}
}

func (c *contents) remove(first, last uint64) {
	var kept []span
	for _, one := range c.spans {
		if one.first < first {
			kept = append(kept, span{one.first, min(one.last, first-1), one.term})
		}
		if one.last > last {
			kept = append(kept, span{max(one.first, last+1), one.last, one.term})
		}
	}
	c.spans = kept
}

const tallyBytes = 12

type tally struct {
	writes   uint64
	checksum uint32
}

func (t tally) encode() []byte { return binary.BigEndian.AppendUint32(long(t.writes), t.checksum) }

func decodeTally(value []byte) tally {
	return tally{binary.BigEndian.Uint64(value), binary.BigEndian.Uint32(value[8:])}
}

func (c *contents) tally() tally {
	text := make([]byte, 0, 512)
	for _, one := range c.spans {
		for _, number := range []uint64{one.first, one.last, one.term} {
			text = binary.BigEndian.AppendUint64(text, number)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.state)) {
		text = append(append(text, name...), c.state[name]...)
	}
	return tally{c.writes, crc32.Checksum(text, castagnoli)}
}

// check compares what a start has found with the newest tally, and with the number of a write that was synced.
func (c *contents) check(newest tally, synced uint64) error {
	if newest.writes < synced {
		return fmt.Errorf("it ends with write %d, but write %d was synced", newest.writes, synced)
	}
	if newest != c.tally() {
		return errors.New("entries or votes are missing")
	}
	return nil
}
