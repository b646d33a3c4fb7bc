package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"reflect"
	"sync"
	"time"

	"github.com/golang/protobuf/jsonpb"
	"github.com/golang/protobuf/proto"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

var (
	connectionsMutex sync.Mutex // guards connections
	connections      = map[route]*grpc.ClientConn{}
)

// connectionTo returns the connection that all calls on the route share. It soon finds a server that has restarted.
func connectionTo(r route) *grpc.ClientConn {
	connectionsMutex.Lock()
	defer connectionsMutex.Unlock()
	if connections[r] == nil {
		const pause = 200 * time.Millisecond
		security := grpc.WithInsecure()
		if config := r.tlsConfig(); config != nil {
			security = grpc.WithTransportCredentials(credentials.NewTLS(config))
		}
		dialer := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return r.dial(ctx) })
		connection, err := grpc.Dial(r.authority(), security, dialer, grpc.WithConnectParams(
			grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause},
				MinConnectTimeout: time.Minute}))
		if err != nil {
			die(err)
		}
		connections[r] = connection
	}
	return connections[r]
}

// callGRPC sends the order's requests and hands each response to receive, in the JSON of etcd's gateway.
func callGRPC(ctx context.Context, o order, receive func([]byte)) ending {
	err := exchange(ctx, o, receive)
	if err == io.EOF {
		return ending{}
	}
	failure := status.Convert(err)
	return ending{Code: int(failure.Code()), Text: failure.Message()}
}

func send(stream grpc.ClientStream, method string, text json.RawMessage) error {
	request := reflect.New(describe(method).request).Interface().(proto.Message)
	if err := jsonpb.Unmarshal(bytes.NewReader(text), request); err != nil {
		die(fmt.Errorf("%s is no request of %s: %w", text, method, err))
	}
	return stream.SendMsg(request)
}

// sendLater sends the requests of later orders until the stream ends.
func sendLater(stream grpc.ClientStream, o order) {
	for {
		select {
		case <-stream.Context().Done():
			return
		case text := <-o.later:
			if send(stream, o.Method, text) != nil {
				return
			}
		}
	}
}

func exchange(ctx context.Context, o order, receive func([]byte)) error {
	method := describe(o.Method)
	if o.RequireLeader {
		ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
	}
	for name, value := range o.Headers {
		ctx = metadata.AppendToOutgoingContext(ctx, name, value)
	}
	kind := &grpc.StreamDesc{ServerStreams: true, ClientStreams: method.clientStreams}
	stream, err := connectionTo(o.route).NewStream(ctx, kind, "/"+o.Method)
	if err != nil {
		return err
	}
	for _, text := range o.Requests {
		if send(stream, o.Method, text) != nil {
			break // RecvMsg returns the reason
		}
	}
	if method.clientStreams {
		go sendLater(stream, o)
	}
	for {
		response := reflect.New(method.response).Interface().(proto.Message)
		if err := stream.RecvMsg(response); err != nil {
			return err
		}
		var text bytes.Buffer
		if err := (&jsonpb.Marshaler{OrigName: true}).Marshal(&text, response); err != nil {
			return err
		}
		receive(text.Bytes())
	}
}
