package main

import "sync"

// Beyond this size of waiting entries, Raft waits for Node.
const backlogBytesMax = 256 << 20

// backlog makes the calls to Node's state machine in order, one at a time. Raft's main loop would wait for a restore,
// and after 128 groups of entries (installSnapshot and processLogs in raft.go). It could then neither vote nor follow a
// new leader, although the pending call may need that leader.
//
// Safety: all that waits here is committed and on disk, and is delivered again after a restart.
type backlog struct {
	calls  *queue[func()]
	shrunk *sync.Cond // its lock is for bytes
	bytes  int
}

func newBacklog(stop <-chan struct{}) *backlog {
	b := &backlog{calls: newQueue[func()](), shrunk: sync.NewCond(&sync.Mutex{})}
	go b.calls.drain(stop, func(calls []func()) {
		for i, call := range calls {
			calls[i] = nil // frees its entries
			call()
		}
	})
	return b
}

// add queues a call that holds some memory. The channel is closed when the call has returned.
func (b *backlog) add(bytes int, call func()) <-chan struct{} {
	b.shrunk.L.Lock()
	defer b.shrunk.L.Unlock()
	for b.bytes > backlogBytesMax {
		b.shrunk.Wait()
	}
	b.bytes += bytes
	done := make(chan struct{})
	b.calls.add(func() {
		call()
		close(done)
		b.shrunk.L.Lock()
		defer b.shrunk.L.Unlock()
		b.bytes -= bytes
		b.shrunk.Broadcast()
	})
	return done
}

// flush waits for the calls that are queued now.
func (b *backlog) flush() { <-b.add(0, func() {}) }
