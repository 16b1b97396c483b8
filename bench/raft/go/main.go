// Does the work of ../driver.ts on a member of etcd, through etcd's own client. Its argument is the address of the
// member. It reads the requests of ../member.ts, one per line of JSON, and answers each with a line.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	valueBytes      = 100
	transactionRows = 8
)

type load struct {
	Work    string  `json:"work"`
	Callers int     `json:"callers"`
	Seconds float64 `json:"seconds"`
	Least   int64   `json:"least"`
	First   int64   `json:"first"`
	Keys    int64   `json:"keys"`
}

type timing struct {
	Calls     int     `json:"calls"`
	PerSecond float64 `json:"perSecond"`
	P50       float64 `json:"p50"`
	P99       float64 `json:"p99"`
}

type state struct {
	IsLeader bool   `json:"isLeader"`
	Term     uint64 `json:"term"`
	Keys     int64  `json:"keys"`
	Revision int64  `json:"revision"`
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func keyOf(n, keys int64) string { return "k" + strconv.FormatInt(n%keys, 10) }

func put(n, keys int64) clientv3.Op {
	key := keyOf(n, keys)
	value := key + " " + strconv.FormatInt(n, 10)
	return clientv3.OpPut(key, value+strings.Repeat("x", valueBytes-len(value)))
}

func call(client *clientv3.Client, l load, n int64) {
	switch l.Work {
	case "write":
		_, err := client.Do(context.Background(), put(n, l.Keys))
		must(err)
	case "transact":
		puts := make([]clientv3.Op, transactionRows)
		for i := range puts {
			puts[i] = put(transactionRows*n+int64(i), l.Keys)
		}
		_, err := client.Txn(context.Background()).Then(puts...).Commit()
		must(err)
	default:
		read(client, keyOf(n, l.Keys))
	}
}

func read(client *clientv3.Client, key string) {
	// Without WithSerializable, a read is linearizable.
	found, err := client.Get(context.Background(), key)
	must(err)
	if len(found.Kvs) != 1 || !strings.HasPrefix(string(found.Kvs[0].Value), key+" ") {
		must(fmt.Errorf("a read of %s returned %v", key, found.Kvs))
	}
}

func run(client *clientv3.Client, l load) timing {
	var started atomic.Int64
	var callers sync.WaitGroup
	byCaller := make([][]time.Duration, l.Callers)
	begin := time.Now()
	for i := range byCaller {
		callers.Go(func() {
			for time.Since(begin).Seconds() < l.Seconds || started.Load() < l.Least {
				before := time.Now()
				call(client, l, l.First+started.Add(1)-1)
				byCaller[i] = append(byCaller[i], time.Since(before))
			}
		})
	}
	callers.Wait()
	seconds := time.Since(begin).Seconds()
	latencies := slices.Concat(byCaller...)
	slices.Sort(latencies)
	calls := float64(len(latencies))
	at := func(share float64) float64 { return latencies[int(math.Ceil(calls*share))-1].Seconds() * 1000 }
	return timing{Calls: len(latencies), PerSecond: calls / seconds, P50: at(0.5), P99: at(0.99)}
}

// retryWrite starts a write at each interval, until one is acknowledged.
func retryWrite(client *clientv3.Client, interval time.Duration) {
	pending, end := context.WithCancel(context.Background())
	defer end()
	for ticks := time.Tick(interval); ; {
		select {
		case <-pending.Done():
			return
		case <-ticks:
			go func() {
				if _, err := client.Put(pending, "k0", strings.Repeat("x", valueBytes)); err == nil {
					end()
				}
			}()
		}
	}
}

func stateOf(client *clientv3.Client) state {
	found, err := client.Get(context.Background(), "k", clientv3.WithPrefix(), clientv3.WithCountOnly())
	must(err)
	status, err := client.Status(context.Background(), client.Endpoints()[0])
	must(err)
	return state{
		IsLeader: status.Leader == status.Header.MemberId,
		Term:     status.RaftTerm,
		Keys:     found.Count,
		Revision: found.Header.Revision,
	}
}

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:]})
	must(err)
	requests, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var request struct {
			Load    *load `json:"load"`
			RetryMs int   `json:"retryMs"`
		}
		err := requests.Decode(&request)
		if errors.Is(err, io.EOF) {
			return
		}
		must(err)
		switch {
		case request.Load != nil:
			must(answers.Encode(run(client, *request.Load)))
		case request.RetryMs > 0:
			retryWrite(client, time.Duration(request.RetryMs)*time.Millisecond)
			must(answers.Encode(struct{}{}))
		default:
			must(answers.Encode(stateOf(client)))
		}
	}
}
