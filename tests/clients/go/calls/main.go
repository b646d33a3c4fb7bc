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

// order starts the call with the given ID, cancels it, or sends more requests on its gRPC stream.
type order struct {
	ID     int  `json:"id"`
	Cancel bool `json:"cancel"`
	More   bool `json:"more"`
	route
	// Method is a gRPC method such as etcdserverpb.KV/Put. If it is empty, Path is asked by HTTP.
	Method string `json:"method"`
	Path   string `json:"path"`
	// Requests are the messages to send, as etcd's gateway takes them. Without any, HTTP uses GET.
	Requests      []json.RawMessage `json:"requests"`
	RequireLeader bool              `json:"require_leader"`
	// Headers are gRPC metadata or HTTP header fields.
	Headers map[string]string `json:"headers"`

	later chan json.RawMessage // the requests of later orders
}

// maxLaterRequests is how many requests of later orders may wait to be sent on one stream.
const maxLaterRequests = 16

type openCall struct {
	cancel context.CancelFunc
	later  chan json.RawMessage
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
	mutex  sync.Mutex // guards output and calls
	output *json.Encoder
	calls  map[int]openCall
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
	o.later = make(chan json.RawMessage, maxLaterRequests)
	c.mutex.Lock()
	c.calls[o.ID] = openCall{cancel, o.later}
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
	if call, runs := c.calls[id]; runs {
		call.cancel()
		delete(c.calls, id)
	}
}

// sendMore drops the requests if the call has ended.
func (c *caller) sendMore(o order) {
	c.mutex.Lock()
	call, runs := c.calls[o.ID]
	c.mutex.Unlock()
	if !runs {
		return
	}
	for _, request := range o.Requests {
		select {
		case call.later <- request:
		default:
			die(fmt.Errorf("more than %d requests wait on call %d", maxLaterRequests, o.ID))
		}
	}
}

func die(err error) {
	fmt.Fprintln(os.Stderr, "go-calls:", err)
	os.Exit(2)
}

func main() {
	c := caller{output: json.NewEncoder(os.Stdout), calls: map[int]openCall{}}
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
		case o.More:
			c.sendMore(o)
		default:
			c.start(o)
		}
	}
}
