package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

// Clients of all endpoints keep their watchers, locks and leases through any faults. It prints how many calls have failed.
func endurance(p place) {
	const clients = 6
	var calls, errors, isOver int32
	ready := make(chan bool, clients)
	p.ctx = context.Background() // The faults take as long as they take.
	together(clients+1, func(number int) {
		if number == clients {
			defer atomic.StoreInt32(&isOver, 1)
			for i := 0; i < clients; i++ {
				<-ready
			}
			ask("faults")
			return
		}
		own := place{p.ctx, p.endpoints, fmt.Sprint(p.prefix, number, "/")}
		client := own.connect()
		state := own.list(client, 0)
		watcher := client.Watch(p.ctx, own.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(state.revision+1))
		session := own.session(client)
		lock := concurrency.NewMutex(session, own.prefix+"lock")
		must("lock", lock.Lock(p.ctx))
		ready <- true

		put := clientv3.OpPut(own.prefix+"key", "", clientv3.WithLease(session.Lease()))
		for pace := time.Tick(20 * time.Millisecond); atomic.LoadInt32(&isOver) == 0; <-pace {
			for _, call := range []clientv3.Op{put, clientv3.OpGet(lock.Key())} {
				short, cancel := context.WithTimeout(p.ctx, 3*time.Second)
				atomic.AddInt32(&calls, 1)
				if _, err := client.Do(short, call); err != nil {
					atomic.AddInt32(&errors, 1)
					fmt.Println("error:", err)
				}
				cancel()
			}
		}

		last, err := client.Txn(p.ctx).If(lock.IsOwner()).Then(put).Commit()
		must("write under the lock", err)
		expect("the lock is still held", last.Succeeded, true)
		for _, event := range hear(watcher, last.Header.Revision) {
			state.follow(event)
		}
		state.expectEqual("what the watcher heard", own.list(client, last.Header.Revision))
		select {
		case <-session.Done():
			fail("the session has ended")
		default:
			must("end the session", session.Close())
		}
	})
	fmt.Println(errors, "errors in", calls, "calls")
}
