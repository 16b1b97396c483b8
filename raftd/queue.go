package main

import "sync"

// queue passes items in order to one goroutine, which takes all that are waiting at once. Adding never blocks.
type queue[T any] struct {
	mutex sync.Mutex
	items []T
	added chan struct{}
}

func newQueue[T any]() *queue[T] { return &queue[T]{added: make(chan struct{}, 1)} }

func (q *queue[T]) add(items ...T) {
	q.mutex.Lock()
	q.items = append(q.items, items...)
	q.mutex.Unlock()
	select {
	case q.added <- struct{}{}:
	default:
	}
}

// drain calls use with the waiting items, until stop is closed.
func (q *queue[T]) drain(stop <-chan struct{}, use func([]T)) {
	for {
		select {
		case <-stop:
			return
		case <-q.added:
		}
		q.mutex.Lock()
		items := q.items
		q.items = nil
		q.mutex.Unlock()
		use(items)
	}
}
