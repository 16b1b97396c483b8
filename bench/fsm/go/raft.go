package main

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"math"
	"os"
	"path/filepath"
	"sort"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// Concurrent clients, each of which waits for its result.
	proposers = 256
	// Moves by a single client.
	alone = 1000
)

// inRaft measures a machine in hashicorp/raft, on a single node with log, snapshots and network in memory. Entries are
// proposed by many clients, then by one, and then during a snapshot, which is restored afterwards.
func inRaft(fsm raft.FSM, entries func(name string) [][]byte) map[string]float64 {
	config := raft.DefaultConfig()
	config.LocalID = "node"
	config.LogOutput = io.Discard
	config.SnapshotInterval, config.SnapshotThreshold = 24*time.Hour, 1<<40
	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	address, transport := raft.NewInmemTransport("")
	servers := raft.Configuration{Servers: []raft.Server{{ID: config.LocalID, Address: address}}}
	must(raft.BootstrapCluster(config, store, store, snapshots, transport, servers))
	node, err := raft.NewRaft(config, fsm, store, store, snapshots, transport)
	must(err)
	for node.State() != raft.Leader {
		time.Sleep(10 * time.Millisecond)
	}
	figures := map[string]float64{}
	for _, name := range []string{"create", "move"} {
		figures[name] = together(node, entries(name))
	}
	moves := entries("alone")
	begin := time.Now()
	for _, move := range moves {
		propose(node, move)
	}
	figures["alone"] = float64(time.Since(begin).Nanoseconds()) / float64(len(moves))

	done := make(chan error)
	begin = time.Now()
	go func() { done <- node.Snapshot().Error() }()
	waits := beside(node, moves, done)
	figures["snapshot"] = milliseconds(time.Since(begin))
	sort.Slice(waits, func(i, j int) bool { return waits[i] < waits[j] })
	figures["p99"], figures["longest"] = milliseconds(waits[len(waits)*99/100]), milliseconds(waits[len(waits)-1])

	// Repeated moves change nothing, so the restored state must equal the current one.
	taken, err := snapshots.List()
	must(err)
	meta, source, err := snapshots.Open(taken[0].ID)
	must(err)
	begin = time.Now()
	must(node.Restore(meta, source, time.Hour))
	figures["restore"] = milliseconds(time.Since(begin))
	return figures
}

// propose returns when the entry is applied. The bridge responds earlier, with a channel to wait on.
func propose(node *raft.Raft, entry []byte) {
	future := node.Apply(entry, 0)
	must(future.Error())
	if applied, ok := future.Response().(<-chan struct{}); ok {
		<-applied
	}
}

// Nanoseconds per entry.
func together(node *raft.Raft, entries [][]byte) float64 {
	var proposing sync.WaitGroup
	left := make(chan []byte, proposers)
	begin := time.Now()
	for i := 0; i < proposers; i++ {
		proposing.Add(1)
		go func() {
			defer proposing.Done()
			for entry := range left {
				propose(node, entry)
			}
		}()
	}
	for _, entry := range entries {
		left <- entry
	}
	close(left)
	proposing.Wait()
	return float64(time.Since(begin).Nanoseconds()) / float64(len(entries))
}

// The latency of each entry until the given operation has finished.
func beside(node *raft.Raft, entries [][]byte, done chan error) []time.Duration {
	var waits []time.Duration
	for i := 0; ; i++ {
		begin := time.Now()
		propose(node, entries[i%len(entries)])
		waits = append(waits, time.Since(begin))
		select {
		case err := <-done:
			must(err)
			return waits
		default:
		}
	}
}

func milliseconds(took time.Duration) float64 { return float64(took.Nanoseconds()) / 1e6 }

// bridgedMachine adds the Restore method that raft.FSM requires.
type bridgedMachine struct{ *machine }

func (m bridgedMachine) Restore(source io.ReadCloser) error {
	<-m.restore(io.NopCloser(source)) // Raft closes the source
	return nil
}

// bridged measures the machine of the parent process, over the bridge of raftd, whose code is compiled into this
// program. The files of dir contain the entries, each preceded by its length. The measurements are written there.
func bridged(dir string) {
	l := newLink(os.Stdin, os.Stdout)
	m := &machine{link: l, backlog: newBacklog(l.closed), onCommitted: func(*raft.Log) {}}
	go func() {
		l.serve(math.MaxUint32, func(f frame) {
			go func() {
				chunk, err := m.nextChunk()
				l.reply(f.id, chunk, err)
			}()
		})
		os.Exit(3)
	}()
	figures := inRaft(bridgedMachine{m}, func(name string) [][]byte {
		rest, err := os.ReadFile(filepath.Join(dir, name))
		must(err)
		var entries [][]byte
		for len(rest) > 0 {
			length := 8 + binary.BigEndian.Uint64(rest)
			entries = append(entries, rest[8:length])
			rest = rest[length:]
		}
		return entries
	})
	text, err := json.Marshal(figures)
	must(err)
	must(os.WriteFile(filepath.Join(dir, "figures.json"), text, 0o644))
}
