// A gRPC and HTTP client for tests that are written in another language. It makes any number of calls at a time, and
// never repeats one.
//
// Each line of standard input is an order as JSON, and each line of standard output is a report as JSON. A call has one
// report for each message that the server sends and a last one with "ended". The program ends with its input.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync"
)

// order starts the call with the given ID, or cancels it.
type order struct {
	ID       int    `json:"id"`
	Cancel   bool   `json:"cancel"`
	Endpoint string `json:"endpoint"` // HOST:PORT
	// Method is a gRPC method such as etcdserverpb.KV/Put. If it is empty, Path is asked by HTTP.
	Method string `json:"method"`
	Path   string `json:"path"`
	// Requests are the messages to send, as etcd's gateway takes them. Without any, HTTP uses GET.
	Requests      []json.RawMessage `json:"requests"`
	RequireLeader bool              `json:"require_leader"`
}

type report struct {
	ID      int             `json:"id"`
	Message json.RawMessage `json:"message,omitempty"`
	Ended   *ending         `json:"ended,omitempty"`
}

type ending struct {
	Code int    `json:"code"` // gRPC's status code
	Text string `json:"text"` // the error's text, or the body of a page
	HTTP int    `json:"http"` // 0 unless an HTTP answer came
}

type caller struct {
	mutex   sync.Mutex // guards output and cancels
	output  *json.Encoder
	cancels map[int]context.CancelFunc
}

func (c *caller) tell(what report) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if err := c.output.Encode(what); err != nil {
		die(err)
	}
}

func (c *caller) start(o order) {
	ctx, cancel := context.WithCancel(context.Background())
	c.mutex.Lock()
	c.cancels[o.ID] = cancel
	c.mutex.Unlock()
	call := callHTTP
	if o.Method != "" {
		call = callGRPC
	}
	go func() {
		ended := call(ctx, o, func(message []byte) { c.tell(report{ID: o.ID, Message: message}) })
		c.tell(report{ID: o.ID, Ended: &ended})
		c.cancel(o.ID)
	}()
}

func (c *caller) cancel(id int) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if cancel, runs := c.cancels[id]; runs {
		cancel()
		delete(c.cancels, id)
	}
}

func die(err error) {
	fmt.Fprintln(os.Stderr, "go-calls:", err)
	os.Exit(2)
}

func main() {
	c := caller{output: json.NewEncoder(os.Stdout), cancels: map[int]context.CancelFunc{}}
	input := json.NewDecoder(os.Stdin)
	for {
		var o order
		switch err := input.Decode(&o); {
		case err == io.EOF:
			return
		case err != nil:
			die(err)
		case o.Cancel:
			c.cancel(o.ID)
		default:
			c.start(o)
		}
	}
}
