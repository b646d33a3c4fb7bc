package main

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"go.etcd.io/etcd/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc/health/grpc_health_v1"
)

// services has a nil pointer to each service's interface. The message types come from etcd's client and not from
// kvstore's copies of the proto files, so that a wrong field number in those is noticed.
var services = map[string]interface{}{
	"etcdserverpb.KV":          (*pb.KVServer)(nil),
	"etcdserverpb.Watch":       (*pb.WatchServer)(nil),
	"etcdserverpb.Lease":       (*pb.LeaseServer)(nil),
	"etcdserverpb.Cluster":     (*pb.ClusterServer)(nil),
	"etcdserverpb.Maintenance": (*pb.MaintenanceServer)(nil),
	"etcdserverpb.Auth":        (*pb.AuthServer)(nil),
	"v3lockpb.Lock":            (*v3lockpb.LockServer)(nil),
	"v3electionpb.Election":    (*v3electionpb.ElectionServer)(nil),
	"grpc.health.v1.Health":    (*grpc_health_v1.HealthServer)(nil),
}

type methodTypes struct {
	request, response reflect.Type
	clientStreams     bool
}

// describe finds the message types of a method such as etcdserverpb.KV/Put.
func describe(name string) methodTypes {
	serviceName, methodName, _ := strings.Cut(name, "/")
	service, known := services[serviceName]
	if !known {
		die(fmt.Errorf("the service of %s is unknown; add it in methods.go", name))
	}
	method, known := reflect.TypeOf((*laterMethods)(nil)).Elem().MethodByName(methodName)
	if !known {
		method, known = reflect.TypeOf(service).Elem().MethodByName(methodName)
	}
	if !known {
		die(fmt.Errorf("the method %s is unknown; add it in methods.go", name))
	}
	signature := method.Type
	if signature.NumOut() == 2 { // (context, request) (response, error)
		return methodTypes{signature.In(1).Elem(), signature.Out(0).Elem(), false}
	}
	stream := signature.In(signature.NumIn() - 1)
	send, _ := stream.MethodByName("Send")
	if receive, both := stream.MethodByName("Recv"); both {
		return methodTypes{receive.Type.Out(0).Elem(), send.Type.In(0).Elem(), true}
	}
	return methodTypes{signature.In(0).Elem(), send.Type.In(0).Elem(), false}
}

// The rest of this file declares the methods and fields of etcd 3.5 and later that Debian 12's client, 3.4, lacks.

type laterMethods interface {
	RangeStream(*pb.RangeRequest, interface{ Send(*rangeStreamResponse) error }) error
	Downgrade(context.Context, *downgradeRequest) (*downgradeResponse, error)
	AuthStatus(context.Context, *authStatusRequest) (*authStatusResponse, error)
	UserAdd(context.Context, *userAddRequest) (*pb.AuthUserAddResponse, error)
	UserChangePassword(context.Context, *changePasswordRequest) (*pb.AuthUserChangePasswordResponse, error)
	MemberList(context.Context, *memberListRequest) (*pb.MemberListResponse, error)
}

type rangeStreamResponse struct {
	RangeResponse *pb.RangeResponse `protobuf:"bytes,1,opt,name=range_response,proto3"`
}

type downgradeRequest struct {
	Action  int32  `protobuf:"varint,1,opt,name=action,proto3"`
	Version string `protobuf:"bytes,2,opt,name=version,proto3"`
}

type downgradeResponse struct {
	Header  *pb.ResponseHeader `protobuf:"bytes,1,opt,name=header,proto3"`
	Version string             `protobuf:"bytes,2,opt,name=version,proto3"`
}

type authStatusRequest struct{}

type authStatusResponse struct {
	Header       *pb.ResponseHeader `protobuf:"bytes,1,opt,name=header,proto3"`
	Enabled      bool               `protobuf:"varint,2,opt,name=enabled,proto3"`
	AuthRevision uint64             `protobuf:"varint,3,opt,name=authRevision,proto3"`
}

type userAddRequest struct {
	Name           string          `protobuf:"bytes,1,opt,name=name,proto3"`
	Password       string          `protobuf:"bytes,2,opt,name=password,proto3"`
	Options        *userAddOptions `protobuf:"bytes,3,opt,name=options,proto3"`
	HashedPassword string          `protobuf:"bytes,4,opt,name=hashedPassword,proto3"`
}

type userAddOptions struct {
	NoPassword bool `protobuf:"varint,1,opt,name=no_password,proto3"`
}

type changePasswordRequest struct {
	Name           string `protobuf:"bytes,1,opt,name=name,proto3"`
	Password       string `protobuf:"bytes,2,opt,name=password,proto3"`
	HashedPassword string `protobuf:"bytes,3,opt,name=hashedPassword,proto3"`
}

type memberListRequest struct {
	Linearizable bool `protobuf:"varint,1,opt,name=linearizable,proto3"`
}

func (m *downgradeRequest) Reset()         { *m = downgradeRequest{} }
func (m *downgradeRequest) String() string { return fmt.Sprint(*m) }
func (*downgradeRequest) ProtoMessage()    {}

func (m *downgradeResponse) Reset()         { *m = downgradeResponse{} }
func (m *downgradeResponse) String() string { return fmt.Sprint(*m) }
func (*downgradeResponse) ProtoMessage()    {}

func (m *authStatusRequest) Reset()         { *m = authStatusRequest{} }
func (m *authStatusRequest) String() string { return fmt.Sprint(*m) }
func (*authStatusRequest) ProtoMessage()    {}

func (m *authStatusResponse) Reset()         { *m = authStatusResponse{} }
func (m *authStatusResponse) String() string { return fmt.Sprint(*m) }
func (*authStatusResponse) ProtoMessage()    {}

func (m *userAddRequest) Reset()         { *m = userAddRequest{} }
func (m *userAddRequest) String() string { return fmt.Sprint(*m) }
func (*userAddRequest) ProtoMessage()    {}

func (m *userAddOptions) Reset()         { *m = userAddOptions{} }
func (m *userAddOptions) String() string { return fmt.Sprint(*m) }
func (*userAddOptions) ProtoMessage()    {}

func (m *changePasswordRequest) Reset()         { *m = changePasswordRequest{} }
func (m *changePasswordRequest) String() string { return fmt.Sprint(*m) }
func (*changePasswordRequest) ProtoMessage()    {}

func (m *memberListRequest) Reset()         { *m = memberListRequest{} }
func (m *memberListRequest) String() string { return fmt.Sprint(*m) }
func (*memberListRequest) ProtoMessage()    {}

func (m *rangeStreamResponse) Reset()         { *m = rangeStreamResponse{} }
func (m *rangeStreamResponse) String() string { return fmt.Sprint(*m) }
func (*rangeStreamResponse) ProtoMessage()    {}
