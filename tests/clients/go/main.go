// Judges with etcd's Go client: each subcommand uses the servers as programs written for etcd do.
//
// usage: go-clients --endpoints HOST:PORT,... [--user NAME [--certificates DIRECTORY] [--token-seconds N]] JUDGE
//
// Exit status: 0 the servers did what such programs rely on, 1 not (the output says what was expected and what came),
// 2 wrong usage. Some judges ask for members to be killed; see ask.go.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"sort"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const patience = 60 * time.Second

var crowdSize = flag.Int("crowd", 300, "watchers, and changes, of watch-crowd")

var judges = map[string]func(place){
	"session":           session,
	"mutex":             mutex,
	"election":          election,
	"stm":               transfers,
	"registry":          registryServes,
	"registry-failover": registryOutlivesLeader,
	"watch-history":     watchHistory,
	"watch-filters":     watchFilters,
	"watch-progress":    watchProgress,
	"watch-fragments":   watchFragments,
	"watch-stream":      watchStream,
	"watch-compaction":  watchCompaction,
	"watch-no-leader":   watchNoLeader,
	"watch-crowd":       watchCrowd,
	"leases":            leases,
	"lease-expiry":      leaseExpiry,
	"failover":          failover,
	"endurance":         endurance,
	"auth-rights":       authRights,
	"auth-expiry":       authExpiry,
	"auth-failover":     authFailover,
}

// place is where a judge works: keys that begin with prefix are its own.
type place struct {
	ctx       context.Context
	endpoints []string
	prefix    string
}

// connect returns a client of the endpoints, by default of all. It is closed when the program ends.
func (p place) connect(endpoints ...string) *clientv3.Client {
	if len(endpoints) == 0 {
		endpoints = p.endpoints
	}
	client, err := clientv3.New(configOf(*userName, endpoints))
	must("connect", err)
	return client
}

func usage() {
	var names []string
	for name := range judges {
		names = append(names, name)
	}
	sort.Strings(names)
	fmt.Fprintln(os.Stderr, "usage: go-clients --endpoints HOST:PORT,... [OPTION]... JUDGE\njudges:", strings.Join(names, " "))
	flag.PrintDefaults()
	os.Exit(2)
}

func main() {
	endpoints := flag.String("endpoints", "", "of all members, in their order")
	flag.Usage = usage
	flag.Parse()
	judge, known := judges[flag.Arg(0)]
	if *endpoints == "" || flag.NArg() != 1 || !known {
		usage()
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	defer func() {
		if found := recover(); found != nil {
			fmt.Println("FAILED:", found)
			os.Exit(1)
		}
	}()
	judge(place{ctx, strings.Split(*endpoints, ","), flag.Arg(0) + "/"})
}
