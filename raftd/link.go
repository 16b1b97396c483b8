package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// Kinds of frames. raftd/raft-bridge.md has their data.
const (
	// From raftd to Node.
	kindApply    = 1
	kindSnapshot = 2
	kindRestore  = 3
	kindRelease  = 4
	kindRespond  = 5
	kindLeader   = 6
	kindPing     = 7
	// In both directions.
	kindRead = 8
	// From Node to raftd.
	kindRenewTLS       = 9
	kindRecover        = 15
	kindStart          = 16
	kindPropose        = 17
	kindBarrier        = 18
	kindStatus         = 19
	kindCompact        = 20
	kindTransfer       = 22
	kindProposeInOrder = 29
	// From Node to raftd, which passes them to the leader.
	kindRequest    = 23
	kindRemove     = 24
	kindTransferTo = 30
	// Between nodes.
	kindProbe   = 25
	kindJoin    = 26
	kindAdmit   = 27
	kindPromote = 28
	kindStoreID = 31

	kindReply = 32
	kindError = 33
)

// Codes of failed requests.
const (
	refused = 1 // the request has had no effect
	unknown = 2 // it may have an effect, now or later
	locked  = 3 // another process has the folder
	invalid = 4 // an option or an argument is wrong
	damaged = 5 // the log has lost data
)

type failure struct {
	code byte
	error
}

func (f failure) Unwrap() error { return f.error }

func fail(code byte, format string, values ...any) error {
	return failure{code, fmt.Errorf(format, values...)}
}

const (
	lengthBytes = 4
	headerBytes = 13
)

type frame struct {
	kind byte
	id   uint64
	data []byte
}

// link carries concurrent requests and their replies in both directions, over a pipe or a connection. Frames that wait
// together are sent in one write.
type link struct {
	in      *bufio.Reader
	closed  chan struct{}
	unsent  *queue[[]byte]
	mutex   sync.Mutex // for next and waiting
	next    uint64
	waiting map[uint64]chan frame
}

// newLink ignores the errors of out: the caller makes sure that in ends after one.
func newLink(in io.Reader, out io.Writer) *link {
	l := &link{
		in:      bufio.NewReaderSize(in, 1<<16),
		closed:  make(chan struct{}),
		unsent:  newQueue[[]byte](),
		waiting: map[uint64]chan frame{},
	}
	buffered := bufio.NewWriterSize(out, 1<<16)
	go l.unsent.drain(l.closed, func(parts [][]byte) {
		for _, part := range parts {
			buffered.Write(part)
		}
		buffered.Flush()
	})
	return l
}

func (l *link) isOpen() bool {
	select {
	case <-l.closed:
		return false
	default:
		return true
	}
}

// serve reads frames until the other side closes, or sends more than bytesMax in one. onRequest must not wait, since
// what it waits for may need a reply that comes later.
func (l *link) serve(bytesMax uint32, onRequest func(frame)) {
	defer close(l.closed)
	for {
		f, err := readFrame(l.in, bytesMax)
		if err != nil {
			return
		}
		if f.kind < kindReply {
			onRequest(f)
		} else if reply := l.forget(f.id); reply != nil {
			reply <- f
		}
	}
}

func readFrame(in io.Reader, bytesMax uint32) (frame, error) {
	var header [headerBytes]byte
	if _, err := io.ReadFull(in, header[:]); err != nil {
		return frame{}, err
	}
	length := binary.BigEndian.Uint32(header[:]) - (headerBytes - lengthBytes)
	if length > bytesMax {
		return frame{}, fmt.Errorf("a frame has more than %d bytes", bytesMax)
	}
	f := frame{header[lengthBytes], binary.BigEndian.Uint64(header[lengthBytes+1:]), make([]byte, length)}
	_, err := io.ReadFull(in, f.data)
	return f, err
}

func headerOf(kind byte, id uint64, parts ...[]byte) []byte {
	length := headerBytes - lengthBytes
	for _, part := range parts {
		length += len(part)
	}
	header := binary.BigEndian.AppendUint32(make([]byte, 0, headerBytes), uint32(length))
	return binary.BigEndian.AppendUint64(append(header, kind), id)
}

// send queues a frame. The caller must not modify the parts afterwards.
func (l *link) send(kind byte, id uint64, parts ...[]byte) {
	l.unsent.add(append([][]byte{headerOf(kind, id, parts...)}, parts...)...)
}

// ask sends a request and waits for its reply. A nil timeout never fires.
func (l *link) ask(timeout <-chan time.Time, kind byte, parts ...[]byte) ([]byte, error) {
	return l.askThen(func() {}, timeout, kind, parts...)
}

// askThen is like ask, and calls onQueued when later frames are sure to follow the request.
func (l *link) askThen(onQueued func(), timeout <-chan time.Time, kind byte, parts ...[]byte) ([]byte, error) {
	reply := make(chan frame, 1)
	l.mutex.Lock()
	l.next++
	id := l.next
	l.waiting[id] = reply
	l.mutex.Unlock()
	defer l.forget(id)
	l.send(kind, id, parts...)
	onQueued()
	select {
	case f := <-reply:
		if f.kind == kindError && len(f.data) > 0 {
			return nil, fail(f.data[0], "%s", f.data[1:])
		}
		return f.data, nil
	case <-timeout:
		return nil, errors.New("the request timed out")
	case <-l.closed:
		return nil, errors.New("the connection closed before the reply")
	}
}

func (l *link) forget(id uint64) chan frame {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	reply := l.waiting[id]
	delete(l.waiting, id)
	return reply
}

func (l *link) reply(id uint64, data []byte, err error) {
	if err == nil {
		l.send(kindReply, id, data)
		return
	}
	known := failure{code: unknown}
	errors.As(err, &known)
	l.send(kindError, id, []byte{known.code}, []byte(err.Error()))
}

func long(value uint64) []byte { return binary.BigEndian.AppendUint64(nil, value) }

func short(value uint32) []byte { return binary.BigEndian.AppendUint32(nil, value) }
