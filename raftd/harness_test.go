package main

// Tests run raftd as a child process, as Node does, and play its peers.

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestMain(m *testing.M) {
	if slices.Equal(os.Args[1:], []string{"serve"}) {
		main()
		return
	}
	m.Run()
}

// Only ends a test that hangs.
const testTimeout = 20 * time.Second

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testTimeout); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func openTestStorage(o options) *storage {
	return must(openStorage(vfs.Default, o, hclog.NewNullLogger()))
}

// process is a raftd whose state is the text of its entries.
type process struct {
	t                *testing.T
	options          options
	link             *link
	kill             func()
	logPath          string
	snapshots        atomic.Int32
	refusesSnapshots atomic.Bool
	ignoresEntries   atomic.Bool

	// Set only if the node runs in the test's process.
	node  *node
	files vfs.FS

	mutex                  sync.Mutex
	state, offered, leader string
}

var portsUsed atomic.Int32

// freeAddress avoids the ports that Linux gives to outgoing connections, and those of the tests in TypeScript.
func freeAddress() string {
	for {
		address := fmt.Sprintf("127.0.0.1:%d", 10_000+(100*os.Getpid()+int(portsUsed.Add(1)))%10_000)
		if listener, err := net.Listen("tcp", address); err == nil {
			listener.Close()
			return address
		}
	}
}

func optionsOf(t *testing.T, electionMs int64, peers ...*fakePeer) options {
	address := freeAddress()
	o := options{
		ID: "a", Dir: t.TempDir(), Address: address, Advertise: address, Bootstrap: map[string]string{"a": address},
		SnapshotEvery: 1000, EntriesKept: 1000, ElectionMs: electionMs, RequestMs: 60_000,
	}
	for _, p := range peers {
		o.Bootstrap[p.address] = p.address
		p.founders.Store(o.Bootstrap)
	}
	return o
}

// start runs raftd, under the command in wrapper if there is one, and waits until it has founded its cluster.
func start(t *testing.T, o options, wrapper ...string) *process {
	p := &process{t: t, options: o, logPath: filepath.Join(t.TempDir(), "log")}
	args := append(wrapper, os.Args[0], "serve")
	command := exec.Command(args[0], args[1:]...)
	log := must(os.Create(p.logPath))
	defer log.Close()
	command.Stderr = log
	p.link = newLink(must(command.StdoutPipe()), must(command.StdinPipe()))
	check(command.Start())
	p.kill = func() {
		command.Process.Kill()
		command.Wait()
	}
	t.Cleanup(func() {
		p.kill()
		if t.Failed() || strings.Contains(p.log(), "DATA RACE") {
			t.Error(p.log())
		}
	})
	p.begin()
	return p
}

func (p *process) begin() {
	go p.link.serve(math.MaxUint32, func(f frame) {
		go func() {
			data, err := p.answer(f)
			p.link.reply(f.id, data, err)
		}()
	})
	must(p.ask(kindStart, must(json.Marshal(p.options))))
	until(p.t, "it has a log", func() bool { return p.status().LastIndex > 0 })
}

func startLeader(t *testing.T, o options) *process {
	p := start(t, o)
	until(t, "it leads", func() bool {
		_, err := p.ask(kindBarrier)
		return err == nil
	})
	return p
}

func (p *process) answer(f frame) (reply []byte, err error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	switch f.kind {
	case kindApply:
		for rest := f.data; len(rest) > 0 && !p.ignoresEntries.Load(); {
			end := 20 + binary.BigEndian.Uint32(rest[16:])
			p.state += string(rest[20:end])
			rest = rest[end:]
		}
	case kindRestore:
		p.state = string(must(p.ask(kindRead)))
	case kindSnapshot:
		if p.snapshots.Add(1); p.refusesSnapshots.Load() {
			return nil, errors.New("halted")
		}
		reply, p.offered = long(1), p.state
	case kindRead:
		if p.refusesSnapshots.Load() {
			return nil, errors.New("halted")
		}
		reply, p.offered = []byte(p.offered), ""
	case kindLeader:
		p.leader = string(f.data)
	}
	return reply, nil
}

func (p *process) ask(kind byte, parts ...[]byte) ([]byte, error) {
	return p.link.ask(time.After(testTimeout), kind, parts...)
}

func (p *process) status() (status struct{ Term, FirstIndex, LastIndex, CommitIndex, SnapshotIndex uint64 }) {
	check(json.Unmarshal(must(p.ask(kindStatus)), &status))
	return status
}

func (p *process) log() string { return string(must(os.ReadFile(p.logPath))) }

// expect waits until the state or the leader has a value.
func (p *process) expect(field *string, want string) {
	p.t.Helper()
	until(p.t, "it has "+want, func() bool {
		p.mutex.Lock()
		defer p.mutex.Unlock()
		return *field == want
	})
}

func (p *process) expectEnd(message string) {
	p.t.Helper()
	if !isClosedWithin(p.link.closed, testTimeout) || !strings.Contains(p.log(), message) {
		p.t.Fatalf("raftd has not ended with %q", message)
	}
}

// fakePeer is a node of a cluster without an id that grants every vote, and accepts every entry. Its id is its address.
type fakePeer struct {
	*raft.NetworkTransport
	address  string
	identity *identity
	// The members with which it claims to have founded the cluster.
	founders *atomic.Value
}

// newFakePeer fails the requests for which onRequest returns an error.
func newFakePeer(onRequest func(command any) error) *fakePeer {
	return newAnsweringPeer(onRequest, func(byte, []byte) ([]byte, error) { return []byte(`{"lastIndex":1}`), nil })
}

func newAnsweringPeer(onRequest func(command any) error, answer answerer) *fakePeer {
	w := newNetwork()
	w.takesRaft.Store(true)
	founders := &atomic.Value{}
	go w.serve(func(kind byte, data []byte) ([]byte, error) {
		reply, err := answer(kind, data)
		if kind != kindProbe || err != nil {
			return reply, err
		}
		d := description{Protocol: peerProtocol}
		check(json.Unmarshal(reply, &d))
		d.ID = w.options.Advertise
		d.Members, _ = founders.Load().(map[string]string)
		return json.Marshal(d)
	})
	p := &fakePeer{raft.NewNetworkTransport(w, 1, testTimeout, io.Discard), w.options.Advertise, w.identity, founders}
	go func() {
		for rpc := range p.Consumer() {
			err := onRequest(rpc.Command)
			if _, isSnapshot := rpc.Command.(*raft.InstallSnapshotRequest); isSnapshot {
				io.Copy(io.Discard, rpc.Reader)
			}
			rpc.Respond(struct{ Granted, Success bool }{err == nil, err == nil}, err)
		}
	}()
	return p
}

func newNetwork() *network {
	store := raft.NewInmemStore()
	check(store.Set(keyCluster, []byte("{}")))
	o := options{Address: "127.0.0.1:0", ElectionMs: 60_000, RequestMs: 60_000}
	w := must(listen(o, must(loadIdentity(store)), hclog.NewNullLogger()))
	w.options.Advertise = w.Listener.Addr().String()
	return w
}

func acceptAll(any) error { return nil }

// request has an entry of each of the terms after the previous entry. The text of an entry is its term.
func request(previous, previousTerm, commit uint64, terms ...uint64) raft.AppendEntriesRequest {
	entries := []*raft.Log{}
	for i, term := range terms {
		entries = append(entries, &raft.Log{Index: previous + 1 + uint64(i), Term: term, Data: []byte{'0' + byte(term)}})
	}
	return raft.AppendEntriesRequest{
		PrevLogEntry: previous, PrevLogTerm: previousTerm, LeaderCommitIndex: commit, Entries: entries,
	}
}

// scripted is a raftd whose leader is played by the test.
type scripted struct {
	*process
	peer *fakePeer
}

// startFollower starts a node that has entry 1 of term 1, and begins no election.
func startFollower(t *testing.T, wrapper ...string) scripted {
	peer := newFakePeer(acceptAll)
	s := scripted{start(t, optionsOf(t, 60_000, peer), wrapper...), peer}
	until(t, "it takes requests", func() bool { return s.accepts(1, request(0, 0, 0)) })
	return s
}

func (s scripted) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, Addr: []byte(s.peer.address)}
}

func (s scripted) accepts(term uint64, r raft.AppendEntriesRequest) bool {
	r.RPCHeader, r.Term = s.header(), term
	var response raft.AppendEntriesResponse
	return s.peer.AppendEntries("a", raft.ServerAddress(s.options.Address), &r, &response) == nil && response.Success
}

func (s scripted) append(term uint64, r raft.AppendEntriesRequest) {
	s.t.Helper()
	if !s.accepts(term, r) {
		s.t.Fatalf("refused %+v", r)
	}
}

func (s scripted) install(term, index uint64, state string) {
	s.t.Helper()
	r := raft.InstallSnapshotRequest{
		RPCHeader: s.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: term, LastLogIndex: index, LastLogTerm: term,
		Configuration: raft.EncodeConfiguration(raft.Configuration{}), Size: int64(len(state)),
	}
	var response raft.InstallSnapshotResponse
	err := s.peer.InstallSnapshot("a", raft.ServerAddress(s.options.Address), &r, &response, strings.NewReader(state))
	if err != nil || !response.Success {
		s.t.Fatalf("refused the snapshot at %d: %v", index, err)
	}
}
