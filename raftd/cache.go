package main

import (
	"sync"

	"github.com/hashicorp/raft"
)

// Larger entries are not cached, which limits the cache to 16 MiB.
const cachedBytesMax = 16 << 10

// entryCache has the newest entries, which Raft reads again to send them and to apply them. Its own LogCache limits only
// their number, and an entry can have 64 MiB.
type entryCache struct {
	mutex   sync.Mutex
	entries [2 * groupMax]raft.Log
}

func (c *entryCache) slot(index uint64) *raft.Log { return &c.entries[index%uint64(len(c.entries))] }

func (c *entryCache) add(entries []*raft.Log) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, entry := range entries {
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
	entry = *c.slot(index)
	return entry, index > 0 && entry.Index == index
}

func (c *entryCache) clear() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	clear(c.entries[:])
}
