// raftd is a node of a Raft cluster (hashicorp/raft) whose state machine runs in its parent process. They exchange
// frames over stdin and stdout, as raftd/raft-bridge.md specifies. File names in comments are those of
// hashicorp/raft 1.8.0.
package main

import (
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Changes with the frames, and with peerProtocol. src/fsm/raft/raftd-process.ts expects the same text.
const protocol = "memoir-raftd 2"

func main() {
	if len(os.Args) != 2 || os.Args[1] != "serve" {
		fmt.Println(protocol)
		return
	}
	// Signals for the process group are Node's business: raftd ends when its stdin closes, and still needs time then.
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGPIPE)
	// Go collects garbage whenever the heap has doubled, which for a few MB is after every group of entries. These bytes
	// count as heap, but are never touched, so the system gives them no memory.
	defer runtime.KeepAlive(make([]byte, 16<<20))
	// An entry passes through about ten goroutines, one after the other. With more threads, each step would wake one.
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1)
	}
	s := newServer(newLink(polled(os.Stdin), polled(os.Stdout)), vfs.Default)
	s.link.serve(math.MaxUint32, s.onRequest)
	if n := s.node.Load(); n != nil {
		// Raft's log is safe at any instant, so there is nothing to shut down.
		time.AfterFunc(2*n.options.election(), func() { os.Exit(0) })
		n.transferLeadership()
	}
}

// polled lets Go's poller wait for a socket, so that no thread blocks. Node's pipes are sockets, except on Windows.
func polled(file *os.File) io.ReadWriter {
	// FileConn would leave any other file in a mode that fails its reads.
	if info, err := file.Stat(); err != nil || info.Mode()&os.ModeSocket == 0 {
		return file
	}
	if conn, err := net.FileConn(file); err == nil {
		return conn
	}
	return file
}
