package main

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const shortTTL = 2 // the least that a server with default options grants

// For leases whose end a judge waits for. It outlasts an election with a split vote.
const expiringTTL = 6

func (p place) session(client *clientv3.Client) *concurrency.Session {
	return p.sessionWithTTL(client, lastingTTL)
}

func (p place) sessionWithTTL(client *clientv3.Client, seconds int) *concurrency.Session {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(seconds))
	must("begin a session", err)
	return session
}

// A session keeps its keys beyond the TTL, and takes them with it.
func session(p place) {
	client := p.connect()
	kept, orphan := p.sessionWithTTL(client, expiringTTL), p.sessionWithTTL(client, expiringTTL)
	for _, each := range []*concurrency.Session{kept, orphan} {
		_, err := client.Put(p.ctx, fmt.Sprint(p.prefix, each.Lease()), "", clientv3.WithLease(each.Lease()))
		must("put a key of a session", err)
	}
	orphan.Orphan() // its keep-alive stops
	time.Sleep(2 * expiringTTL * time.Second)
	for deadline := time.Now().Add(10 * time.Second); len(p.list(client, 0).keys) != 1; {
		if time.Now().After(deadline) {
			fail("keys of a session and of an orphaned one: expected 1 in the end, found %d", len(p.list(client, 0).keys))
		}
		time.Sleep(100 * time.Millisecond)
	}
	if p.list(client, 0).keys[fmt.Sprint(p.prefix, kept.Lease())] == nil {
		fail("the key of a session that is kept alive is gone")
	}
	must("end a session", kept.Close())
	expect("keys after the end of the session", len(p.list(client, 0).keys), 0)
	<-kept.Done()
}

// One contender at a time, in the order in which they came; who gives up leaves nothing behind.
func mutex(p place) {
	const contenders, rounds = 5, 4
	counter := "counter-of-" + p.prefix
	var inside int32
	var order sync.Mutex
	var newest int64
	together(contenders, func(int) {
		client := p.connect()
		session := p.session(client)
		for round := 0; round < rounds; round++ {
			lock := concurrency.NewMutex(session, p.prefix+"lock")
			must("lock", lock.Lock(p.ctx))
			expect("contenders that hold the lock", atomic.AddInt32(&inside, 1), int32(1))
			held, err := client.Get(p.ctx, lock.Key())
			must("read the key of a lock", err)
			order.Lock()
			if held.Kvs[0].CreateRevision <= newest {
				fail("a lock asked for at revision %d was given after one of %d", held.Kvs[0].CreateRevision, newest)
			}
			newest = held.Kvs[0].CreateRevision
			order.Unlock()
			read, err := client.Get(p.ctx, counter)
			must("read the counter", err)
			value := 0
			if len(read.Kvs) > 0 {
				value, _ = strconv.Atoi(string(read.Kvs[0].Value))
			}
			written, err := client.Txn(p.ctx).If(lock.IsOwner()).
				Then(clientv3.OpPut(counter, strconv.Itoa(value+1))).Commit()
			must("write the counter", err)
			expect("who holds the lock is its owner", written.Succeeded, true)
			atomic.AddInt32(&inside, -1)
			must("unlock", lock.Unlock(p.ctx))
		}
		must("end a session", session.Close())
	})
	client := p.connect()
	read, err := client.Get(p.ctx, counter)
	must("read the counter", err)
	expect("the counter", string(read.Kvs[0].Value), strconv.Itoa(contenders*rounds))
	givesUp(p, client)
}

// impatient cancels a context shortly after a watch has begun.
type impatient struct {
	clientv3.Watcher
	cancel context.CancelFunc
}

func (w impatient) Watch(ctx context.Context, key string, options ...clientv3.OpOption) clientv3.WatchChan {
	time.AfterFunc(300*time.Millisecond, w.cancel)
	return w.Watcher.Watch(ctx, key, options...)
}

func givesUp(p place, client *clientv3.Client) {
	holder := concurrency.NewMutex(p.session(client), p.prefix+"lock")
	must("lock", holder.Lock(p.ctx))
	// The contender gives up only once it waits. clientv3 leaves the key behind if the write of the key is cancelled.
	short, cancel := context.WithCancel(p.ctx)
	defer cancel()
	contender := p.connect()
	contender.Watcher = impatient{contender.Watcher, cancel}
	err := concurrency.NewMutex(p.session(contender), p.prefix+"lock").Lock(short)
	expect("a lock that another one holds", err, context.Canceled)
	expect("keys of a lock that is held, and was given up by another one", len(p.list(client, 0).keys), 1)
	must("unlock", holder.Unlock(p.ctx))
}

// Leaders follow each other, and an observer hears what each of them says.
func election(p place) {
	observer := concurrency.NewElection(p.session(p.connect()), p.prefix+"post").Observe(p.ctx)
	hears := func(expected string) {
		response, open := <-observer
		if !open {
			fail("an observer ended that should have heard %s", expected)
		}
		expect("what the observer hears", string(response.Kvs[0].Value), expected)
	}
	client := p.connect()
	sessions := []*concurrency.Session{p.session(client), p.session(client), p.session(client)}
	candidates := make([]*concurrency.Election, len(sessions))
	elected := make(chan error, len(sessions))
	for number, session := range sessions {
		candidates[number] = concurrency.NewElection(session, p.prefix+"post")
	}
	expect("to proclaim without being elected", candidates[1].Proclaim(p.ctx, "x"), concurrency.ErrElectionNotLeader)
	_, err := candidates[0].Leader(p.ctx)
	expect("the leader before the election", err, concurrency.ErrElectionNoLeader)

	must("campaign alone", candidates[0].Campaign(p.ctx, "first"))
	hears("first")
	for number, name := range map[int]string{1: "second", 2: "third"} {
		before := len(p.list(client, 0).keys)
		go func(number int, name string) { elected <- candidates[number].Campaign(p.ctx, name) }(number, name)
		for len(p.list(client, 0).keys) == before {
			time.Sleep(10 * time.Millisecond)
		}
	}
	must("proclaim", candidates[0].Proclaim(p.ctx, "first again"))
	hears("first again")
	select {
	case <-elected:
		fail("a second leader was elected while the first one leads")
	default:
	}
	must("resign", candidates[0].Resign(p.ctx))
	must("campaign", <-elected)
	leader, err := candidates[0].Leader(p.ctx)
	must("ask for the leader", err)
	hears(string(leader.Kvs[0].Value))

	// The other one comes when the session of the leader ends.
	for number, candidate := range candidates {
		if candidate.Key() == string(leader.Kvs[0].Key) {
			must("end the leader's session", sessions[number].Close())
		}
	}
	must("campaign", <-elected)
	last := "second"
	if string(leader.Kvs[0].Value) == last {
		last = "third"
	}
	hears(last)
}
