# Turns the import paths of etcd 3.4 into those that etcd 3.5 has in a GOPATH.
s|"go.etcd.io/etcd/clientv3|"go.etcd.io/etcd/client/v3|
s|"go.etcd.io/etcd/mvcc/mvccpb"|"go.etcd.io/etcd/api/mvccpb"|
s|"go.etcd.io/etcd/etcdserver/etcdserverpb"|"go.etcd.io/etcd/api/etcdserverpb"|
s|"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"|"go.etcd.io/etcd/api/v3rpc/rpctypes"|
s|"go.etcd.io/etcd/etcdserver/api/|"go.etcd.io/etcd/server/etcdserver/api/|
