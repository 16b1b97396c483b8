package main

// A connection begins with a greeting, in which both nodes name themselves and their cluster. Each side then decides.
// The greeting is a probe with the id 0. A probe without a greeting only keeps a connection alive.

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

const greetingBytesMax = 1 << 20

// The version of what nodes send each other, including the entries.
const peerProtocol = 2

var errOtherProtocol = errors.New("it runs a version of memoir that cannot be in a cluster with this one")

// description is what a node says of itself in a greeting.
type description struct {
	Protocol int     `json:"protocol"`
	ID       string  `json:"id"`
	Cluster  cluster `json:"cluster"`
	// True until the node has founded or joined a cluster.
	IsEmpty bool `json:"isEmpty"`
	// Only in the reply. Members has addresses by id: for an empty node, those of its option bootstrap.
	LastIndex uint64            `json:"lastIndex,omitempty"`
	Members   map[string]string `json:"members,omitempty"`
	IsStalled bool              `json:"isStalled,omitempty"`
}

func (w *network) describe() description {
	// In this order, since a node stores its cluster before it takes traffic.
	isEmpty := !w.takesRaft.Load()
	own, _ := w.identity.get()
	return description{Protocol: peerProtocol, ID: w.options.ID, Cluster: own, IsEmpty: isEmpty}
}

func (n *node) answerProbe(greeting []byte) ([]byte, error) {
	if len(greeting) == 0 {
		return nil, nil
	}
	d := n.network.describe()
	d.Members, d.IsStalled = n.options.Bootstrap, n.storage.disk.stall() != nil
	if !d.IsEmpty {
		d.LastIndex, d.Members = n.raft.LastIndex(), addressesOf(n.members())
	}
	return json.Marshal(d)
}

// greet opens a connection to a node of any cluster.
func (p *peer) greet() (conn net.Conn, other description, err error) {
	if conn, err = p.open(); err != nil {
		return nil, other, err
	}
	conn.SetDeadline(time.Now().Add(p.patience()))
	own, _ := json.Marshal(p.network.describe())
	conn.Write(slices.Concat([]byte{framesFollow}, headerOf(kindProbe, 0, own), own)) // if it fails, so does the read
	reply, err := readFrame(conn, greetingBytesMax)
	if err == nil {
		other, err = parseDescription(reply.data)
	}
	if err != nil {
		conn.Close()
		if errors.Is(err, errOtherProtocol) {
			return nil, description{}, p.network.refuseProtocol(other, p.address)
		}
		return nil, description{}, fmt.Errorf("no reply to the greeting: %w", err)
	}
	conn.SetDeadline(time.Time{})
	return conn, other, nil
}

func parseDescription(data []byte) (d description, err error) {
	if json.Unmarshal(data, &d) != nil {
		return d, errors.New("this is not raftd")
	}
	if d.Protocol != peerProtocol {
		return d, errOtherProtocol
	}
	return d, nil
}

// identify describes a node of any cluster.
func (p *peer) identify() (description, error) {
	conn, other, err := p.greet()
	if err == nil {
		conn.Close()
	}
	return other, err
}

// probe describes a node of this cluster.
func (p *peer) probe() (description, error) {
	other, err := p.identify()
	if err == nil {
		_, err = p.check(other)
	}
	if err != nil {
		return description{}, err
	}
	return other, nil
}

func answerGreeting(conn net.Conn, in *bufio.Reader, answer answerer) (other description, err error) {
	start, err := in.Peek(1 + headerBytes)
	if err != nil {
		return other, err
	}
	if start[0] != framesFollow || !bytes.HasSuffix(start, headerOf(kindProbe, 0)[lengthBytes:]) {
		return other, errors.New("the connection does not begin with a greeting")
	}
	in.Discard(1)
	greeting, err := readFrame(in, greetingBytesMax)
	if err != nil {
		return other, err
	}
	if other, err = parseDescription(greeting.data); err != nil {
		return other, err
	}
	own, err := answer(kindProbe, greeting.data)
	if err != nil {
		return other, err
	}
	conn.Write(append(headerOf(kindReply, 0, own), own...))
	return other, nil
}

// check is like checkPeer, and also refuses another member than the intended one.
func (p *peer) check(other description) (context.Context, error) {
	validity, err := p.network.checkPeer(other, p.address)
	if err == nil && p.id != "" && other.ID != p.id {
		return nil, p.network.refuse("refused a node at the address of another", wrongMember(p.id, p.address, other))
	}
	return validity, err
}

func wrongMember(id, address string, other description) error {
	return fmt.Errorf("the address of %q, %s, leads to %q", id, address, other.ID)
}

// checkPeer refuses a node of another cluster. The decision is valid until the context ends.
func (w *network) checkPeer(other description, address string) (context.Context, error) {
	if other.Cluster.IsFinal {
		if err := w.identity.finalize(other.Cluster.ID); err != nil {
			return nil, err
		}
	}
	hasEntered := w.takesRaft.Load()
	own, validity := w.identity.get()
	if own.accepts(other.Cluster) {
		return validity, nil
	}
	if other.IsEmpty || !hasEntered {
		return nil, errors.New("the node has not joined the cluster yet")
	}
	name := "the node"
	if other.ID != "" {
		name = fmt.Sprintf("%q", other.ID)
	}
	err := fmt.Errorf("%s at %s belongs to %v, but %q belongs to %v", name, address, other.Cluster, w.options.ID, own)
	return nil, w.refuse("refused a node of another cluster: stop the outdated node, or let it join with empty folders", err)
}

func (w *network) refuseProtocol(other description, address string) error {
	return w.refuse("refused a node of another protocol", fmt.Errorf("%q at %s: %w", other.ID, address, errOtherProtocol))
}

// refuse records the error for the status, logs at most once a minute, and returns it.
func (w *network) refuse(message string, err error) error {
	now := time.Now()
	if last := w.refusal.Swap(&refusal{err, now}); last == nil || last.at.Unix()/60 != now.Unix()/60 {
		w.logger.Error(message, "error", err)
	}
	return err
}

type refusal struct {
	reason error
	at     time.Time
}

// checkedConn is closed when the decision of checkPeer expires.
type checkedConn struct {
	net.Conn
	stop func() bool
}

func closeAfter(validity context.Context, conn net.Conn) net.Conn {
	return &checkedConn{conn, context.AfterFunc(validity, func() { conn.Close() })}
}

func (c *checkedConn) Close() error {
	c.stop()
	return c.Conn.Close()
}
