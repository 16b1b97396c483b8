package main

// A partition closes no connection. TCP retransmits at intervals that double (RFC 6298), so a connection can stay
// silent long after the network is back. A keepalive therefore probes each peer, and closes all connections to one that
// does not answer. It has a connection of its own, on which no large request can delay it.

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"
)

// peer has the outgoing connections to another node.
type peer struct {
	id      string // empty if any node may answer
	address string
	network *network

	mutex sync.Mutex
	conns map[net.Conn]bool // nil while no keepalive runs

	linking  sync.Mutex
	link     *link // shared by all requests
	failure  error // of the last attempt to open the link
	failedAt time.Time
}

// unreachable says that nothing has accepted a connection, or only another node than the intended one.
type unreachable struct{ error }

// patience is how long the peer may take to answer a handshake or a probe.
func (p *peer) patience() time.Duration { return max(p.network.options.election(), time.Second) }

// connect opens a connection to a node of this cluster. The keepalive does not close it.
func (p *peer) connect() (net.Conn, error) {
	conn, other, err := p.greet()
	if errors.Is(err, errOtherProtocol) {
		return nil, unreachable{err}
	}
	if err != nil {
		return nil, err
	}
	validity, err := p.check(other)
	if err != nil {
		conn.Close()
		return nil, unreachable{err}
	}
	return closeAfter(validity, conn), nil
}

func (p *peer) open() (net.Conn, error) {
	// Long enough for TCP to repeat a lost SYN once, and short enough that its backoff does not grow.
	conn, err := net.DialTimeout("tcp", p.address, 2*p.patience())
	if err != nil {
		return nil, unreachable{err}
	}
	c := p.network.certificates.Load()
	if c == nil {
		return conn, nil
	}
	config := c.config.Clone()
	config.ServerName, _, _ = net.SplitHostPort(p.address)
	secured := tls.Client(conn, config)
	conn.SetDeadline(time.Now().Add(p.patience()))
	if err := secured.Handshake(); err != nil {
		conn.Close()
		return nil, err
	}
	conn.SetDeadline(time.Time{})
	return secured, nil
}

// dial opens a connection that is closed when the peer stops answering.
func (p *peer) dial() (net.Conn, error) {
	conn, err := p.connect()
	if err != nil {
		return nil, err
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.conns == nil {
		p.conns = map[net.Conn]bool{}
		go p.keepAlive()
	}
	p.conns[conn] = true
	return peerConn{conn, p}, nil
}

func (p *peer) keepAlive() {
	defer p.closeAll()
	conn, err := p.connect()
	if err != nil {
		return
	}
	defer conn.Close()
	probeRegularly(p.linkOn(conn), p.patience()/4, p.patience())
}

// probeRegularly returns when the link has closed, or a probe has failed.
func probeRegularly(l *link, pause, wait time.Duration) {
	for !isClosedWithin(l.closed, pause) {
		if _, err := l.ask(time.After(wait), kindProbe); err != nil {
			return
		}
	}
}

func (p *peer) closeAll() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for conn := range p.conns {
		go conn.Close() // with TLS, it writes, and so it can block
	}
	p.conns = nil
}

type peerConn struct {
	net.Conn
	peer *peer
}

func (c peerConn) Close() error {
	c.peer.mutex.Lock()
	delete(c.peer.conns, c.Conn)
	c.peer.mutex.Unlock()
	return c.Conn.Close()
}

// ask sends a request, and waits for its reply.
func (p *peer) ask(wait time.Duration, kind byte, data []byte) ([]byte, error) {
	timeout := time.After(wait)
	l, err := p.sharedLink()
	if err != nil {
		return nil, failure{refused, err}
	}
	return l.ask(timeout, kind, data)
}

func (p *peer) sharedLink() (*link, error) {
	calledAt := time.Now()
	p.linking.Lock()
	defer p.linking.Unlock()
	if p.link != nil && p.link.isOpen() {
		return p.link, nil
	}
	// Requests that have waited for an attempt share its failure, rather than wait for one attempt each.
	if p.failedAt.After(calledAt) {
		return nil, p.failure
	}
	conn, err := p.dial()
	if err != nil {
		p.failure, p.failedAt = err, time.Now()
		return nil, err
	}
	p.link = p.linkOn(conn)
	go probeRegularly(p.link, p.patience(), never) // so that its read deadline expires only if it is broken
	return p.link, nil
}

func (p *peer) linkOn(conn net.Conn) *link {
	l := p.network.newLink(conn)
	l.unsent.add([]byte{framesFollow})
	go func() {
		l.serve(requestBytesMax, func(frame) {})
		conn.Close()
	}()
	return l
}
