// go-bench sends one load with etcd's Go client, and prints its figures as JSON. compare_etcd.py runs it.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
)

var (
	endpoints = flag.String("endpoints", "", "of all members")
	operation = flag.String("op", "", "fill, put, overwrite, get, list, replay or registry")
	clients   = flag.Int("clients", 100, "callers that each wait for their answer")
	keys      = flag.Int("keys", 10000, "in the store")
	listed    = flag.Int("listed", 10000, "keys in one list")
	limit     = flag.Int64("limit", 0, "keys in the response to a list, or 0 for all")
	countOnly = flag.Bool("count", false, "a list asks only for the number of keys")
	behind    = flag.Int64("behind", 0, "revisions that overwrite adds, and that get, list and replay go back")
	size      = flag.Int("bytes", 256, "of a value")
	seconds   = flag.Float64("seconds", 4, "after which no further call begins")
	ctx       = context.Background()
)

type figures map[string]float64

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// connect spreads the connections over the members, and waits until each works.
func connect(count int) (all []*clientv3.Client) {
	members := strings.Split(*endpoints, ",")
	for len(all) < count {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{members[len(all)%len(members)]}})
		must(err)
		_, err = client.Get(ctx, "none", clientv3.WithSerializable())
		must(err)
		all = append(all, client)
	}
	return all
}

func key(number int) string { return fmt.Sprintf("/objects/%08d", number) }

func value() string {
	bytes := make([]byte, *size)
	rand.Read(bytes)
	return string(bytes)
}

func inParallel(count int, work func(int)) {
	var running sync.WaitGroup
	running.Add(count)
	for number := 0; number < count; number++ {
		go func(own int) { defer running.Done(); work(own) }(number)
	}
	running.Wait()
}

// measure lets each caller repeat a call, with random pauses of that mean. A failed call counts in the latencies too.
func measure(callers int, pause time.Duration, call func(caller int) error) figures {
	var mutex sync.Mutex
	var times []float64
	failed, begin := 0.0, time.Now()
	inParallel(callers, func(caller int) {
		for time.Since(begin).Seconds() < *seconds {
			time.Sleep(time.Duration(2 * rand.Float64() * float64(pause)))
			asked := time.Now()
			err := call(caller)
			mutex.Lock()
			times = append(times, float64(time.Since(asked).Microseconds()))
			if err != nil {
				if failed++; failed == 1 {
					log.Print(err)
				}
			}
			mutex.Unlock()
		}
	})
	sort.Float64s(times)
	done := float64(len(times)) - failed
	return figures{"/s": done / time.Since(begin).Seconds(), "us median": times[len(times)/2], "us p99": times[len(times)*99/100],
		"done": done, "failed": failed}
}

func fill() figures {
	const batch = 100
	all := connect(4)
	inParallel(len(all), func(own int) {
		for first := own * batch; first < *keys; first += len(all) * batch {
			var puts []clientv3.Op
			for number := first; number < first+batch && number < *keys; number++ {
				puts = append(puts, clientv3.OpPut(key(number), value()))
			}
			_, err := all[own].Txn(ctx).Then(puts...).Commit()
			must(err)
		}
	})
	return figures{}
}

func overwrite() figures {
	all, left := connect((*clients+9)/10), *behind
	inParallel(*clients, func(caller int) {
		for atomic.AddInt64(&left, -1) >= 0 {
			_, err := all[caller%len(all)].Put(ctx, key(rand.Intn(*keys)), value())
			must(err)
		}
	})
	return figures{}
}

// revision is the one that a read asks for, or 0 for the newest.
func revision() int64 {
	if *behind == 0 {
		return 0
	}
	response, err := connect(1)[0].Get(ctx, "none")
	must(err)
	return response.Header.Revision - *behind
}

func get() figures {
	old := clientv3.WithRev(revision())
	return repeat(func() clientv3.Op { return clientv3.OpGet(key(rand.Intn(*keys)), old) })
}

// replay counts the events, with their previous values, of watchers that begin in the past.
func replay() figures {
	all, first := connect(*clients), revision()+1
	result := measure(*clients, 0, func(caller int) error {
		watching, cancel := context.WithCancel(ctx)
		defer cancel()
		responses := all[caller].Watch(watching, "/objects/", clientv3.WithPrefix(), clientv3.WithRev(first), clientv3.WithPrevKV())
		for left := *behind; left > 0; {
			response := <-responses
			must(response.Err())
			left -= int64(len(response.Events))
		}
		return nil
	})
	result["done"] *= float64(*behind)
	result["/s"] *= float64(*behind)
	return result
}

// repeat uses one connection for ten callers.
func repeat(next func() clientv3.Op) figures {
	all := connect((*clients + 9) / 10)
	return measure(*clients, 0, func(caller int) error {
		_, err := all[caller%len(all)].Do(ctx, next())
		return err
	})
}

// unread drops a response. Decoding the lists would take the cores that the servers share with this program.
type unread struct{}

func (unread) Name() string                        { return "proto" }
func (unread) Unmarshal([]byte, interface{}) error { return nil }
func (unread) Marshal(request interface{}) ([]byte, error) {
	return request.(*etcdserverpb.RangeRequest).Marshal()
}

func list() figures {
	all, old := connect(*clients), revision()
	return measure(*clients, 0, func(caller int) error {
		first := rand.Intn(*keys / *listed) * *listed
		request := &etcdserverpb.RangeRequest{Key: []byte(key(first)), RangeEnd: []byte(key(first + *listed)), Revision: old, Limit: *limit,
			CountOnly: *countOnly}
		if *countOnly {
			request.Revision += rand.Int63n(*behind/100 + 1) // kvstore remembers its last counts.
		}
		_, err := etcdserverpb.NewKVClient(all[caller].ActiveConnection()).Range(ctx, request, grpc.ForceCodec(unread{}),
			grpc.MaxCallRecvMsgSize(1<<31-1))
		return err
	})
}

// registry runs services of five instances. Each instance looks up its service, puts its key and renews a lease of 10 s,
// each about once a second.
func registry() figures {
	all := connect(3)
	leases := make([]clientv3.LeaseID, *clients)
	service := func(instance int) string { return fmt.Sprintf("/services/%d/", instance/5) }
	inParallel(*clients, func(instance int) {
		granted, err := all[instance%3].Grant(ctx, 10)
		must(err)
		leases[instance] = granted.ID
	})
	names, results := []string{"lookup", "put", "renewal"}, make([]figures, 3)
	expired := make([]int32, *clients)
	inParallel(len(names), func(kind int) {
		results[kind] = measure(*clients, time.Second, func(instance int) (err error) {
			switch client := all[instance%3]; names[kind] {
			case "lookup":
				_, err = client.Get(ctx, service(instance), clientv3.WithPrefix())
			case "put":
				_, err = client.Put(ctx, fmt.Sprint(service(instance), instance), value(), clientv3.WithLease(leases[instance]))
			default:
				_, err = client.KeepAliveOnce(ctx, leases[instance])
			}
			if err != nil && strings.Contains(err.Error(), "lease not found") {
				atomic.StoreInt32(&expired[instance], 1)
			}
			return err
		})
	})
	total := figures{}
	for kind, name := range names {
		total["ms p99 "+name] = results[kind]["us p99"] / 1000
		total["failed"] += results[kind]["failed"]
	}
	for _, each := range expired {
		total["expired"] += float64(each)
	}
	return total
}

func main() {
	flag.Parse()
	load, known := map[string]func() figures{
		"fill": fill, "overwrite": overwrite, "get": get, "list": list, "replay": replay, "registry": registry,
		"put": func() figures {
			return repeat(func() clientv3.Op { return clientv3.OpPut(key(rand.Intn(*keys)), value()) })
		},
	}[*operation]
	if !known || *endpoints == "" {
		flag.Usage()
		os.Exit(2)
	}
	must(json.NewEncoder(os.Stdout).Encode(load()))
}
