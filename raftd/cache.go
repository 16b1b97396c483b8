package main

import (
	"sync"

	"github.com/hashicorp/raft"
)

// A larger entry is cached only while it is the last one, which limits the cache to 16 MiB and that entry.
const cachedBytesMax = 16 << 10

// entryCache has the newest entries, which Raft reads again to send them and to apply them. Its own LogCache limits only
// their number, and an entry can have 64 MiB.
type entryCache struct {
	mutex   sync.Mutex
	entries [2 * groupMax]raft.Log
	// An idle leader reads its last entry for each follower at every CommitTimeout (setPreviousLog in replication.go).
	last raft.Log
}

func (c *entryCache) slot(index uint64) *raft.Log { return &c.entries[index%uint64(len(c.entries))] }

func (c *entryCache) add(entries []*raft.Log) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, entry := range entries {
		c.last = *entry
		if len(entry.Data) <= cachedBytesMax {
			*c.slot(entry.Index) = *entry
		} else {
			*c.slot(entry.Index) = raft.Log{}
		}
	}
}

func (c *entryCache) get(index uint64) (entry raft.Log, isFound bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if entry = c.last; entry.Index != index {
		entry = *c.slot(index)
	}
	return entry, index > 0 && entry.Index == index
}

// dropRange removes the entries in a range, and all others but the last one.
func (c *entryCache) dropRange(first, last uint64) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	clear(c.entries[:])
	if first <= c.last.Index && c.last.Index <= last {
		c.last = raft.Log{}
	}
}
