package main

import (
	"fmt"
	"sort"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

func (p place) grant(client *clientv3.Client, seconds int64) clientv3.LeaseID {
	lease, err := client.Grant(p.ctx, seconds)
	must("grant a lease", err)
	expect("the granted TTL", lease.TTL, seconds)
	return lease.ID
}

// attach puts keys with the lease, and returns their names.
func (p place) attach(client *clientv3.Client, lease clientv3.LeaseID, names ...string) []string {
	var keys []string
	for _, name := range names {
		_, err := client.Put(p.ctx, p.prefix+name, name, clientv3.WithLease(lease))
		must("put a key with a lease", err)
		keys = append(keys, p.prefix+name)
	}
	return keys
}

func (p place) keysOf(client *clientv3.Client, lease clientv3.LeaseID) (keys []string) {
	found, err := client.TimeToLive(p.ctx, lease, clientv3.WithAttachedKeys())
	must("ask for the keys of a lease", err)
	for _, key := range found.Keys {
		keys = append(keys, string(key))
	}
	sort.Strings(keys)
	return keys
}

// deletedTogether expects that a watcher hears of these keys' deletion, in one revision and of nothing else.
func deletedTogether(watcher clientv3.WatchChan, keys []string) {
	response := <-watcher
	must("watch keys with a lease", response.Err())
	var found []string
	for _, event := range response.Events {
		expect("the type of the event at the end of a lease", event.Type, clientv3.EventTypeDelete)
		expect("the revision of a deletion", event.Kv.ModRevision, response.Events[0].Kv.ModRevision)
		found = append(found, string(event.Kv.Key))
	}
	expect("keys that go with a lease, in one revision", found, keys)
}

func leases(p place) {
	client := p.connect()
	lease, other := p.grant(client, 60), p.grant(client, 50)
	keys := p.attach(client, lease, "a", "b", "c", "moves", "stays")
	p.attach(client, other, "moves")
	_, err := client.Put(p.ctx, p.prefix+"stays", "without a lease")
	must("put a key without its lease", err)
	keys = keys[:3]
	expect("keys of a lease", p.keysOf(client, lease), keys)
	expect("keys of another one", p.keysOf(client, other), []string{p.prefix + "moves"})

	renewed, err := client.KeepAliveOnce(p.ctx, lease)
	must("keep a lease alive", err)
	expect("the TTL of a lease that is kept alive", renewed.TTL, int64(60))
	left, err := client.TimeToLive(p.ctx, lease)
	must("ask for the time to live", err)
	if left.TTL < 30 || left.TTL > 60 || left.GrantedTTL != 60 || len(left.Keys) != 0 {
		fail("time to live: expected at most 60 of 60 s and no keys, found %+v", left)
	}

	watcher := p.watch(client)
	_, err = client.Revoke(p.ctx, lease)
	must("revoke a lease", err)
	deletedTogether(watcher, keys)
	expect("keys that are left", len(p.list(client, 0).keys), 2)
	unknownLease(p, client, lease)
	refusedGrants(p, client, other)
}

func unknownLease(p place, client *clientv3.Client, lease clientv3.LeaseID) {
	left, err := client.TimeToLive(p.ctx, lease)
	must("ask for the time to live of a lease that is gone", err)
	expect("the time to live of a lease that is gone", left.TTL, int64(-1))
	_, err = client.Revoke(p.ctx, lease)
	expect("to revoke a lease that is gone", err, rpctypes.ErrLeaseNotFound)
	_, err = client.KeepAliveOnce(p.ctx, lease)
	expect("to keep a lease alive that is gone", err, rpctypes.ErrLeaseNotFound)
	_, err = client.Put(p.ctx, p.prefix+"a", "", clientv3.WithLease(lease))
	expect("to put a key with a lease that is gone", err, rpctypes.ErrLeaseNotFound)
}

func refusedGrants(p place, client *clientv3.Client, known clientv3.LeaseID) {
	_, err := client.Grant(p.ctx, 9000000001)
	expect("a TTL above the limit", err, rpctypes.ErrLeaseTTLTooLarge)
	least, err := client.Grant(p.ctx, 1)
	must("grant a short lease", err)
	expect("the least TTL", least.TTL, int64(shortTTL))
	_, err = pb.NewLeaseClient(client.ActiveConnection()).LeaseGrant(p.ctx, &pb.LeaseGrantRequest{ID: int64(known), TTL: 60})
	expect("an ID that is in use", rpctypes.Error(err), rpctypes.ErrLeaseExist)
	all, err := client.Leases(p.ctx)
	must("list leases", err)
	for _, lease := range all.Leases {
		if lease.ID == known {
			return
		}
	}
	fail("the list of leases: expected %x among them, found %v", known, all.Leases)
}

// A lease ends once, with all its keys, and never early; one that is kept alive does not end.
func leaseExpiry(p place) {
	const seconds = expiringTTL
	client := p.connect()
	kept := p.grant(client, seconds)
	alive, err := client.KeepAlive(p.ctx, kept)
	must("keep a lease alive", err)
	survivor := p.attach(client, kept, "kept")

	lease := p.grant(client, seconds)
	keys := p.attach(client, lease, "a", "b", "c")
	watcher := p.watch(client)
	sent := time.Now()
	_, err = client.KeepAliveOnce(p.ctx, lease)
	must("keep a lease alive", err)
	deletedTogether(watcher, keys)
	lived := time.Since(sent)
	if lived < seconds*time.Second || lived > (seconds+10)*time.Second {
		fail("a lease of %d s: expected it to end then or little later, found %v", seconds, lived)
	}
	unknownLease(p, client, lease)

	time.Sleep(seconds * time.Second)
	expect("keys of a lease that is kept alive", p.keysOf(client, kept), survivor)
	put, err := client.Put(p.ctx, p.prefix+"last", "")
	must("put", err)
	expect("events after the end of a lease", len(hear(watcher, put.Header.Revision)), 1)
	_, err = client.Revoke(p.ctx, kept)
	must("revoke a lease", err)
	for range alive { // ends when the server no longer knows the lease
	}
	fmt.Println("a lease of", seconds, "s ended after", lived)
}
