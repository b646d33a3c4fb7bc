package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"reflect"
	"sync"
	"time"

	"github.com/golang/protobuf/jsonpb"
	"github.com/golang/protobuf/proto"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

var (
	connectionsMutex sync.Mutex // guards connections
	connections      = map[string]*grpc.ClientConn{}
)

// connectionTo returns the connection that all calls to the endpoint share. It soon finds a server that has restarted.
func connectionTo(endpoint string) *grpc.ClientConn {
	connectionsMutex.Lock()
	defer connectionsMutex.Unlock()
	if connections[endpoint] == nil {
		const pause = 200 * time.Millisecond
		connection, err := grpc.Dial(endpoint, grpc.WithInsecure(), grpc.WithNoProxy(), grpc.WithConnectParams(
			grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause},
				MinConnectTimeout: time.Minute}))
		if err != nil {
			die(err)
		}
		connections[endpoint] = connection
	}
	return connections[endpoint]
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

func exchange(ctx context.Context, o order, receive func([]byte)) error {
	method := describe(o.Method)
	if o.RequireLeader {
		ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
	}
	kind := &grpc.StreamDesc{ServerStreams: true, ClientStreams: method.clientStreams}
	stream, err := connectionTo(o.Endpoint).NewStream(ctx, kind, "/"+o.Method)
	if err != nil {
		return err
	}
	for _, text := range o.Requests {
		request := reflect.New(method.request).Interface().(proto.Message)
		if err := jsonpb.Unmarshal(bytes.NewReader(text), request); err != nil {
			die(fmt.Errorf("%s is no request of %s: %w", text, o.Method, err))
		}
		if stream.SendMsg(request) != nil {
			break // RecvMsg returns the reason
		}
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
