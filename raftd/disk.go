package main

// Raft sends and answers heartbeats outside its main loop (heartbeat in replication.go), so a node whose loop waits for
// the disk would look healthy for ever. While its disk is stalled, a node therefore takes no part in heartbeats. If it
// leads, the others elect a successor; a leader that needs it for a majority steps down.

import (
	"fmt"
	"sync"
	"time"
)

// A large write gets the additional time that it takes at this rate.
const diskBytesPerSecondMin = 1 << 20

// diskWatch notices when writes are pending, and none of them ends.
type diskWatch struct {
	patience time.Duration

	mutex        sync.Mutex
	writes       int
	bytes        int64
	progressedAt time.Time
}

// write notes a pending write, until the function that it returns is called.
func (d *diskWatch) write(bytes int64) func() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.writes == 0 {
		d.progressedAt = time.Now()
	}
	d.writes, d.bytes = d.writes+1, d.bytes+bytes
	return func() {
		d.mutex.Lock()
		defer d.mutex.Unlock()
		d.writes, d.bytes, d.progressedAt = d.writes-1, d.bytes-bytes, time.Now()
	}
}

// stall returns an error while the disk is stalled.
func (d *diskWatch) stall() error {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	allowed := d.patience + time.Duration(d.bytes/diskBytesPerSecondMin)*time.Second
	if d.writes == 0 || time.Since(d.progressedAt) <= allowed {
		return nil
	}
	return fmt.Errorf("the disk of Raft's folder has completed no write for more than %v", d.patience)
}
