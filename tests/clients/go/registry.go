package main

import (
	"fmt"
	"reflect"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const registryTTL = expiringTTL

// registry does what go-micro's does: a key per node of a service, with a lease that it keeps alive.
type registry struct {
	place
	client *clientv3.Client
	leases map[string]clientv3.LeaseID
	values map[string]string
}

func (p place) registry() *registry {
	return &registry{p, p.connect(), map[string]clientv3.LeaseID{}, map[string]string{}}
}

// register returns an error where go-micro would, which then tries again at its next interval.
func (r *registry) register(node, value string) error {
	key := r.prefix + node
	if _, known := r.leases[node]; !known {
		found, err := r.client.Get(r.ctx, key, clientv3.WithSerializable())
		if err != nil {
			return err
		}
		if len(found.Kvs) > 0 && found.Kvs[0].Lease > 0 {
			r.leases[node] = clientv3.LeaseID(found.Kvs[0].Lease)
			r.values[node] = string(found.Kvs[0].Value)
		}
	}
	if _, known := r.leases[node]; known && r.values[node] == value {
		return nil
	}
	lease, err := r.client.Grant(r.ctx, registryTTL)
	if err != nil {
		return err
	}
	if _, err = r.client.Put(r.ctx, key, value, clientv3.WithLease(lease.ID)); err != nil {
		return err
	}
	alive, err := r.client.KeepAlive(r.ctx, lease.ID)
	if err != nil {
		return err
	}
	go func() {
		for range alive {
		}
	}()
	r.leases[node], r.values[node] = lease.ID, value
	return nil
}

func (r *registry) deregister(node string) int64 {
	done, err := r.client.Delete(r.ctx, r.prefix+node)
	must("deregister "+node, err)
	expect("keys of a node that are deleted", done.Deleted, int64(1))
	delete(r.leases, node)
	return done.Header.Revision
}

// expectServices lists what is registered, as a client that looks for a service does: from what any member has applied.
func (r *registry) expectServices(expected ...string) {
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		found, err := r.client.Get(r.ctx, r.prefix, clientv3.WithPrefix(), clientv3.WithSerializable())
		must("list services", err)
		var all []string
		for _, kv := range found.Kvs {
			all = append(all, string(kv.Key)[len(r.prefix):]+"="+string(kv.Value))
		}
		if reflect.DeepEqual(all, expected) {
			return
		}
		if time.Now().After(deadline) {
			fail("services: expected %v in the end, found %v", expected, all)
		}
	}
}

func (r *registry) watch() clientv3.WatchChan {
	watcher := r.client.Watch(r.ctx, r.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
	created(watcher)
	return watcher
}

// result tells what go-micro's watcher makes of an event. It reads PrevKv of each deletion without looking.
func (r *registry) result(event *clientv3.Event) string {
	node := string(event.Kv.Key)[len(r.prefix):]
	switch {
	case event.IsCreate():
		return "create " + node + "=" + string(event.Kv.Value)
	case event.IsModify():
		return "update " + node + "=" + string(event.Kv.Value)
	case event.PrevKv == nil:
		fail("%s is deleted: expected its previous value, found none", node)
	}
	return "delete " + node + "=" + string(event.PrevKv.Value)
}

// dies stops keeping the node alive, and returns from when on its lease may count.
func (r *registry) dies(node string) time.Time {
	observer := r.connect()
	must("end the client of a node", r.client.Close())
	sent := time.Now()
	_, err := observer.KeepAliveOnce(r.ctx, r.leases[node])
	must("keep a node alive for the last time", err)
	return sent
}

func registryServes(p place) {
	living, dying := p.registry(), p.registry()
	watcher := living.watch()
	hears := func(expected string) {
		response := <-watcher
		must("watch the registry", response.Err())
		expect("number of events at a time", len(response.Events), 1)
		expect("what the registry's watcher hears", living.result(response.Events[0]), expected)
	}
	for _, node := range []string{"a", "b"} {
		must("register", living.register(node, "1"))
		hears("create " + node + "=1")
	}
	must("register", dying.register("c", "1"))
	hears("create c=1")
	must("register again without a change", living.register("a", "1"))
	must("register again", living.register("a", "2"))
	hears("update a=2")
	living.deregister("b")
	hears("delete b=1")
	living.expectServices("a=2", "c=1")

	last := dying.dies("c")
	hears("delete c=1")
	if lived := time.Since(last); lived < registryTTL*time.Second {
		fail("a node with a TTL of %d s was deleted %v after its last keep-alive", registryTTL, lived)
	}
	living.expectServices("a=2")
}

func registryOutlivesLeader(p place) {
	const nodes, updates, killedAt = 3, 12, 4
	living, dying := p.registry(), p.registry()
	before := p.list(living.client, 0)
	watcher := living.watch()
	must("register", dying.register("dying", "1"))
	for update := 0; update < updates; update++ {
		if update == killedAt {
			ask("kill leader")
		}
		for node := 0; node < nodes; node++ {
			for living.register(fmt.Sprint("node", node), fmt.Sprint(update)) != nil {
				time.Sleep(100 * time.Millisecond)
			}
		}
	}
	last := dying.dies("dying")
	var events []*clientv3.Event
	for len(events) == 0 || living.result(events[len(events)-1]) != "delete dying=1" {
		events = append(events, hear(watcher, 0)...)
	}
	if lived := time.Since(last); lived < registryTTL*time.Second {
		fail("a node with a TTL of %d s was deleted %v after its last keep-alive", registryTTL, lived)
	}
	for _, event := range events {
		before.follow(event)
	}
	before.expectEqual("what the watcher heard", p.list(living.client, before.revision))
	living.expectServices("node0=11", "node1=11", "node2=11")
	ask("start")
}
