package main

import (
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

const snapshotPauseMax = 10 * time.Minute

// An entry can have megabytes, so this size limits the log, too: both the entries that make a snapshot due, and those
// that stay after one.
const tailBytesMax = 64 << 20

// snapshotRegularly takes the place of Raft's timer, which would ask a halted node again at every tick.
func (n *node) snapshotRegularly() {
	for pause := n.options.election(); ; {
		time.Sleep(pause)
		var err error
		n.snapshotting.Lock()
		if n.isSnapshotDue() {
			if err = n.takeSnapshot(); err == nil { // Raft logs a warning
				err = n.storage.limitTail(tailBytesMax)
			}
		}
		n.snapshotting.Unlock()
		if err != nil && pause >= transientFor {
			n.logger.Error("cannot take a snapshot, and keeps trying", "error", err)
		}
		if err == nil {
			pause = n.options.election()
		} else if pause < snapshotPauseMax {
			pause *= 2
		}
	}
}

// isSnapshotDue lets a large state wait beyond SnapshotEvery, until the new entries are as large as its last snapshot.
func (n *node) isSnapshotDue() bool {
	var last raft.SnapshotMeta
	if snapshots, _ := n.storage.List(); len(snapshots) > 0 {
		last = *snapshots[0]
	}
	interval := n.options.SnapshotEvery
	if bytes := n.machine.bytesSinceSnapshot.Load(); bytes < last.Size {
		interval = max(interval, n.options.SnapshotEveryMax)
	} else if bytes >= tailBytesMax {
		interval = 1
	}
	return n.raft.AppliedIndex() >= last.Index+interval
}

func (n *node) takeSnapshot() error {
	restores := n.machine.restores.Load()
	err := n.whenStable(func() error { return n.raft.Snapshot().Error() })
	if err != nil && n.machine.restores.Load() != restores {
		return n.takeSnapshot() // the leader's snapshot has overtaken this one
	}
	if err == raft.ErrNothingNewToSnapshot {
		return nil
	}
	return err
}

// whenStable repeats an action that Raft refuses while the members or the leader change. Raft identifies a membership
// change only by an error message (takeSnapshot in snapshot.go).
func (n *node) whenStable(action func() error) error {
	for deadline := time.Now().Add(n.options.request()); ; time.Sleep(n.options.election() / 10) {
		err := action()
		isEarly := err == raft.ErrLeadershipTransferInProgress ||
			(err != nil && strings.Contains(err.Error(), "wait until the configuration entry"))
		if !isEarly || time.Now().After(deadline) {
			return err
		}
	}
}

func (n *node) compact(upTo uint64) error {
	n.snapshotting.Lock()
	defer n.snapshotting.Unlock()
	if covered := n.storage.snapshotIndex(); covered < n.machine.delivered.Load() || covered < upTo {
		if err := n.takeSnapshot(); err != nil {
			return err
		}
	}
	if n.storage.snapshotIndex() < upTo {
		return fail(refused, "entry %d has not been applied on this node", upTo)
	}
	return n.storage.deleteUpTo(upTo)
}
