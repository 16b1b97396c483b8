package main

// A peer that vanishes closes no connection. Deadlines are on progress, so that a large transfer can take any time.

import (
	"net"
	"slices"
	"time"
)

// The most bytes that are written under one deadline.
const writeBytesMax = 64 << 10

// timedConn is closed when a read or a write fails, or makes no progress for too long.
type timedConn struct {
	net.Conn
	timeout time.Duration
}

func (c timedConn) Read(into []byte) (int, error) {
	c.SetReadDeadline(time.Now().Add(c.timeout))
	n, err := c.Conn.Read(into)
	if err != nil {
		c.Close()
	}
	return n, err
}

func (c timedConn) Write(data []byte) (written int, err error) {
	for chunk := range slices.Chunk(data, writeBytesMax) {
		c.SetWriteDeadline(time.Now().Add(c.timeout))
		n, err := c.Conn.Write(chunk)
		if written += n; err != nil {
			c.Close()
			return written, err
		}
	}
	return written, nil
}

// servedConn carries Raft's requests to this node. Raft reads a snapshot from it in its main loop, and cannot vote
// meanwhile (installSnapshot in raft.go). Between a response and the next request, the connection is in its caller's
// pool, and only TCP's keepalive limits the wait (KeepAlive of ListenConfig in Go's package net).
type servedConn struct {
	timedConn
	isIdle bool
}

func (c *servedConn) Read(into []byte) (int, error) {
	if !c.isIdle {
		return c.timedConn.Read(into)
	}
	c.isIdle = false
	c.SetReadDeadline(time.Time{})
	return c.Conn.Read(into)
}

func (c *servedConn) Write(data []byte) (int, error) {
	c.isIdle = true
	return c.timedConn.Write(data)
}
