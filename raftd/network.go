package main

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	// The first byte of a connection for frames. Raft's own begin with the type of an RPC, from 0 to 4
	// (net_transport.go).
	framesFollow = 'M'
	// The limit of a request between nodes, and of its reply.
	requestBytesMax = 64 << 20
)

// network is the one port of a node. It is Raft's StreamLayer, and carries the other requests between nodes.
type network struct {
	net.Listener
	options      options
	logger       hclog.Logger
	reportedIn   atomic.Int64                 // the minute of the last failed handshake
	certificates atomic.Pointer[certificates] // nil for plain text
	identity     *identity
	refusal      atomic.Pointer[refusal] // the latest
	takesRaft    atomic.Bool
	forRaft      chan net.Conn
	peers        sync.Map // *peer by id and address
	// Is called when a member's request for the leader arrives, and its result when the response is ready.
	onRequest func(id string) func()
}

// answerer executes the request of a node.
type answerer func(kind byte, data []byte) ([]byte, error)

func listen(o options, i *identity, logger hclog.Logger) (w *network, err error) {
	w = &network{options: o, identity: i, logger: logger, forRaft: make(chan net.Conn)}
	if o.TLS != nil {
		c, err := loadCertificates(*o.TLS, o.Advertise)
		if err != nil {
			return nil, err
		}
		w.certificates.Store(c)
	}
	if w.Listener, err = net.Listen("tcp", o.Address); err != nil {
		return nil, fail(invalid, "%v", err)
	}
	return w, nil
}

func (w *network) serve(answer answerer) {
	for {
		if conn, err := w.Listener.Accept(); err == nil {
			go w.route(conn, answer)
		} else {
			time.Sleep(pollPause) // out of file descriptors
		}
	}
}

func (w *network) route(conn net.Conn, answer answerer) {
	if c := w.certificates.Load(); c != nil {
		conn = tls.Server(conn, c.config)
	}
	conn.SetDeadline(time.Now().Add(w.options.request()))
	in := bufio.NewReader(conn)
	other, err := answerGreeting(conn, in, answer)
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	if err != nil {
		if errors.Is(err, errOtherProtocol) {
			w.refuseProtocol(other, host)
		} else if err != io.EOF && w.options.TLS != nil {
			w.reportHandshake(conn, err)
		}
		conn.Close()
		return
	}
	validity, err := w.checkPeer(other, host)
	if err != nil {
		conn.Close()
		return
	}
	conn = closeAfter(validity, conn)
	first, err := in.Peek(1)
	conn.SetDeadline(time.Time{})
	switch {
	case err == nil && first[0] == framesFollow:
		in.Discard(1)
		l := w.newLink(peekedConn{conn, in})
		l.serve(requestBytesMax, func(f frame) {
			go func() {
				if f.kind == kindRequest && w.onRequest != nil && w.takesRaft.Load() {
					defer w.onRequest(other.ID)()
				}
				data, err := answer(f.kind, f.data)
				if len(data) > requestBytesMax {
					err = fail(unknown, "the response has more than %d bytes", requestBytesMax)
				}
				l.reply(f.id, data, err)
			}()
		})
	case err == nil && w.takesRaft.Load() && validity.Err() == nil:
		w.forRaft <- &servedConn{timedConn: timedConn{peekedConn{conn, in}, w.options.silence()}}
		return
	}
	conn.Close()
}

// newLink closes a connection that stays silent. Its caller probes it regularly, or dials again.
func (w *network) newLink(conn net.Conn) *link {
	timed := timedConn{conn, w.options.request() + w.options.silence()}
	return newLink(timed, timed)
}

// reportHandshake logs at most once a minute. In TLS 1.3, the client may not learn why it was refused.
func (w *network) reportHandshake(conn net.Conn, err error) {
	var ofSocket *net.OpError
	if errors.As(err, &ofSocket) && (ofSocket.Op == "read" || ofSocket.Op == "write") {
		return // a health check, a timeout, or a node that has stopped
	}
	if minute := time.Now().Unix() / 60; w.reportedIn.Swap(minute) != minute {
		w.logger.Error("a connection was refused", "from", conn.RemoteAddr(), "error", err)
	}
}

func (w *network) Accept() (net.Conn, error) { return <-w.forRaft, nil }

func (w *network) Addr() net.Addr { return advertised(w.options.Advertise) }

// peer connects to whichever node is at an address.
func (w *network) peer(address string) *peer { return w.member(member{Address: address}) }

// member connects only to the node with the member's id.
func (w *network) member(m member) *peer {
	key := [2]string{m.ID, m.Address}
	found, ok := w.peers.Load(key)
	if !ok {
		found, _ = w.peers.LoadOrStore(key, &peer{id: m.ID, address: m.Address, network: w})
	}
	return found.(*peer)
}

type peekedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c peekedConn) Read(into []byte) (int, error) { return c.in.Read(into) }

type advertised string

func (a advertised) Network() string { return "tcp" }
func (a advertised) String() string  { return string(a) }
