package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// These judges give each stream a client of its own. While a client logs in again for a unary call, it has no token, and a
// stream that it opens at that moment is anonymous.

// A lease with this TTL outlasts a restart of all members on a busy machine.
const lastingTTL = 12

func expectDenied(what string, err error) {
	if err == nil || !strings.Contains(err.Error(), rpctypes.ErrPermissionDenied.Error()) {
		fail("%s: expected %v, found %v", what, rpctypes.ErrPermissionDenied, err)
	}
}

// endOf returns the error that ends a watcher, which must not deliver any event.
func endOf(watcher clientv3.WatchChan) error {
	for response := range watcher {
		expect("events for a watcher without the permission", len(response.Events), 0)
		if response.Err() != nil {
			return response.Err()
		}
	}
	return nil
}

// outliveTokens returns when every token that was issued before the call has expired. It proves that with a token of its own.
func (p place) outliveTokens() {
	if *tokenSeconds == 0 {
		return
	}
	// clientv3 hides tokens and repeats refused calls, so this check uses gRPC directly.
	connection, err := grpc.Dial(p.endpoints[0], grpc.WithInsecure())
	must("connect", err)
	login, err := etcdserverpb.NewAuthClient(connection).Authenticate(p.ctx,
		&etcdserverpb.AuthenticateRequest{Name: *userName, Password: configOf(*userName, nil).Password})
	must("log in", err)
	// Each use renews a simple token, so polling would keep it alive.
	time.Sleep(time.Duration(*tokenSeconds)*time.Second + 1500*time.Millisecond)
	withToken := metadata.AppendToOutgoingContext(p.ctx, rpctypes.TokenFieldNameGRPC, login.Token)
	_, err = etcdserverpb.NewKVClient(connection).Range(withToken, &etcdserverpb.RangeRequest{Key: []byte(p.prefix)})
	expect("a get with an expired token", rpctypes.Error(err), rpctypes.ErrInvalidAuthToken)
}

// A user can do nothing outside its prefixes. A grant and a revocation take effect at once, also for a running watcher.
func authRights(p place) {
	const role, key = "lent-to-go", "lent-to-go/key"
	client, root := p.connect(), p.connectAs("root")
	_, err := client.Put(p.ctx, p.prefix+"own", "")
	must("put an own key", err)
	_, err = client.Put(p.ctx, key, "")
	expectDenied("a put of a foreign key", err)
	_, err = client.Get(p.ctx, p.prefix, clientv3.WithFromKey())
	expectDenied("a get beyond the own prefix", err)
	_, err = client.Txn(p.ctx).Then(clientv3.OpGet(p.prefix)).Else(clientv3.OpDelete(key)).Commit()
	expectDenied("a transaction with a foreign key", err)
	expectDenied("a watch of a foreign key", endOf(p.connect().Watch(p.ctx, key)))
	expectDenied("a lock with a foreign name", concurrency.NewMutex(p.session(p.connect()), key).Lock(p.ctx))
	_, err = client.RoleAdd(p.ctx, role)
	expectDenied("adding a role", err)
	p.refusesStrangers()

	_, err = root.RoleAdd(p.ctx, role)
	must("add a role", err)
	_, err = root.RoleGrantPermission(p.ctx, role, key, "", clientv3.PermissionType(clientv3.PermRead))
	must("grant a permission", err)
	_, err = root.UserGrantRole(p.ctx, *userName, role)
	must("grant a role", err)
	put, err := root.Put(p.ctx, key, "before")
	must("put as root", err)
	watcher := p.connect().Watch(p.ctx, key, clientv3.WithRev(put.Header.Revision))
	expect("the event of a granted key", string(hear(watcher, put.Header.Revision)[0].Kv.Value), "before")
	_, err = client.Put(p.ctx, key, "")
	expectDenied("a put with the permission to read", err)

	_, err = root.UserRevokeRole(p.ctx, *userName, role)
	must("revoke a role", err)
	_, err = root.Put(p.ctx, key, "after")
	must("put as root", err)
	_, err = client.Get(p.ctx, key)
	expectDenied("a get after the revocation", err)
	expectDenied("a watcher after the revocation", endOf(watcher))
}

func (p place) refusesStrangers() {
	if *certificates != "" {
		_, err := p.connectAs("stranger").Get(p.ctx, p.prefix)
		expectDenied("a get with the certificate of an unknown user", err)
		return
	}
	_, err := clientv3.New(configOf("stranger", p.endpoints))
	expect("the login of an unknown user", err, rpctypes.ErrAuthFailed)
	_, err = p.connectAs("").Get(p.ctx, p.prefix)
	expect("an anonymous get", err, rpctypes.ErrUserEmpty)
}

// Calls, watchers, sessions and a contender for a lock go on when the tokens with which they began have expired.
func authExpiry(p place) {
	writer, watching := p.connect(), p.connect()
	holder := concurrency.NewMutex(p.sessionWithTTL(p.connect(), shortTTL), p.prefix+"lock")
	must("lock", holder.Lock(p.ctx))
	waiter := concurrency.NewMutex(p.sessionWithTTL(p.connect(), shortTTL), p.prefix+"lock")
	locked := make(chan error, 1)
	go func() { locked <- waiter.Lock(p.ctx) }()
	for len(p.list(writer, 0).keys) < 2 {
		time.Sleep(10 * time.Millisecond)
	}
	early := p.watch(watching)

	p.outliveTokens()
	expect("keys of two sessions", len(p.list(writer, 0).keys), 2)
	expect("contenders that got a lock that is held", len(locked), 0)
	put, err := writer.Put(p.ctx, p.prefix+"key", "")
	must("put after the token expired", err)
	revision := put.Header.Revision
	expect("events for a watcher whose token expired", len(hear(early, revision)), 1)
	late := watching.Watch(p.ctx, p.prefix+"key", clientv3.WithRev(revision))
	expect("events for a new watcher on a stream whose token expired", len(hear(late, revision)), 1)
	must("unlock after the token expired", holder.Unlock(p.ctx))
	must("get the lock after the token expired", <-locked)
}

// A writer, a watcher and the holder of a lock go on after a leader kill and after a restart of all members. Their streams
// began with tokens that have expired by then.
func authFailover(p place) {
	writer, holding := p.connect(), p.connect()
	state := p.list(writer, 0)
	watcher := p.watch(p.connect())
	session, err := concurrency.NewSession(holding, concurrency.WithTTL(lastingTTL))
	must("begin a session", err)
	renewals, err := holding.KeepAlive(p.ctx, session.Lease())
	must("observe the renewals of the session", err)
	lock := concurrency.NewMutex(session, p.prefix+"lock")
	must("lock", lock.Lock(p.ctx))
	p.outliveTokens()

	for _, requests := range [][]string{{"kill leader"}, {"start", "kill all", "start"}} {
		for _, request := range requests {
			ask(request)
		}
		for len(renewals) > 0 {
			<-renewals
		}
		after := "after " + strings.Join(requests, ", ")
		last := p.putAsOwner(writer, lock, after)
		for _, event := range hear(watcher, last) {
			state.follow(event)
		}
		state.expectEqual("what the watcher heard "+after, p.list(writer, state.revision))
		_, err = writer.Get(p.ctx, "foreign")
		expectDenied("a get of a foreign key "+after, err)
		_, renewed := <-renewals
		expect("whether the session is renewed "+after, renewed, true)
	}
	must("unlock", lock.Unlock(p.ctx))
}

// putAsOwner writes keys under the lock until ten writes are acknowledged, and returns the last revision. A write may fail
// while the cluster has no leader, but never because of its identity.
func (p place) putAsOwner(client *clientv3.Client, lock *concurrency.Mutex, when string) (revision int64) {
	for attempt, acknowledged := 0, 0; acknowledged < 10; attempt++ {
		must("write "+when, p.ctx.Err())
		short, cancel := context.WithTimeout(p.ctx, 3*time.Second)
		txn, err := client.Txn(short).If(lock.IsOwner()).Then(clientv3.OpPut(fmt.Sprint(p.prefix, attempt), when)).Commit()
		cancel()
		switch err {
		case nil:
			expect("whether the lock is held "+when, txn.Succeeded, true)
			acknowledged++
			revision = txn.Header.Revision
		case rpctypes.ErrPermissionDenied, rpctypes.ErrAuthFailed, rpctypes.ErrInvalidAuthToken, rpctypes.ErrUserEmpty:
			must("write "+when, err)
		default:
			fmt.Println("not acknowledged:", err)
		}
	}
	return revision
}
