# Sample configuration file for kvstore. To set an option, remove the # before its key. When a
# configuration file is used, flags and environment variables are ignored.

# --- Member

# Name of this member. It identifies the member in --initial-cluster and in member lists.
#name: "default"

# Directory in which this member stores its data. Default: ${name}.etcd.
#data-dir: ""

# Separate directory for the Raft log, for example on a dedicated disk. Use the same value at every
# start. By default the log is in the data directory.
#wal-dir: ""

# Storage format of the Raft log: a write-ahead log (WAL) or LevelDB. A member keeps the format that
# it started with. Must be "wal" or "leveldb". Applies only at the first start.
#log-storage: "wal"

# The member takes a snapshot each time it has applied this many entries. 0 selects the default.
# Must be at most 100000000000000000.
#snapshot-count: 100000

# Number of log entries that the member keeps after taking a snapshot, so that a slow follower can
# catch up from the log. The last 64 MiB of entries are kept as well. 0 selects the default. Must be
# at most 100000000000000000.
#snapshot-catchup-entries: 5000

# Rate limit for sending a snapshot to another member, in bytes per second. The lowest limit is
# 65536. 0 means no limit.
#snapshot-bytes-per-second: 0

# Maximum number of obsolete WAL files to keep. The member reuses them, which is faster than
# creating new files. 0 means no limit.
#max-wals: 5

# How often within 24 hours this member repairs damaged data by itself. After that it exits, because
# its disk is failing. 0 forbids automatic repairs.
#max-repairs: 3

# Name of this program. A data directory refuses a program with another name, so give a renamed
# program its old one. Default: the program's own name.
#program-name: ""

# Interval at which the leader sends heartbeats. Unit: ms. Must be at least 1.
#heartbeat-interval: 100

# Time that a follower waits without hearing from a leader before it starts an election. It is
# rounded down to whole heartbeat intervals, and must be at least 5 of them. Unit: ms. Must be from
# 1 to 50000.
#election-timeout: 1000

# Skip most of the election timeout after a start, so that a leader is elected sooner. The member of
# a single-member cluster does not wait at all.
#initial-election-tick-advance: true

# Comma-separated URLs on which this member accepts connections from other members. Each host must
# be an IP address or localhost.
#listen-peer-urls: "http://localhost:2380"

# URLs on which to serve a read-only status page of the cluster, with /livez and /readyz.
#listen-status-urls: ""

# Comma-separated URLs on which this member serves clients. Each URL serves both gRPC and HTTP/1.1.
#listen-client-urls: "http://localhost:2379"

# Comma-separated URLs that serve only HTTP clients, not gRPC. If this option is set,
# --listen-client-urls serves only gRPC.
#listen-client-http-urls: ""

# Storage quota in bytes. When the store reaches this size, the cluster refuses puts and lease
# grants (see docs/kvstore/operations.md). 0 selects 2 GiB, and a negative value disables the quota.
#quota-backend-bytes: 0

# Maximum number of comparisons in a transaction, and of operations in each of its branches.
#max-txn-ops: 128

# Maximum size of a write request in bytes, as encoded in the Raft log. Use the same value on all
# members. gRPC accepts messages that are up to 512 KiB larger. With 0, every write is refused. Must
# be at most 33554432.
#max-request-bytes: 1572864

# Maximum number of concurrent calls on one client connection. Further calls wait at the client.
# Watches and other waiting calls, such as Lock, are not included. 0 means no limit.
#max-concurrent-streams: 1000

# Minimum interval between keepalive pings from a client. The server disconnects a client that pings
# more often. 0 allows any rate.
#grpc-keepalive-min-time: "5s"

# Time without data from a client after which the server sends it a keepalive ping. 0 disables these
# pings.
#grpc-keepalive-interval: "15s"

# Time that the server waits for the reply to a keepalive ping. If the client sends nothing in this
# time, the server closes the connection.
#grpc-keepalive-timeout: "15s"

# Also serve the gRPC API as JSON over HTTP, under /v3/ on the client URLs.
#enable-grpc-gateway: true

# Interval between progress notifications to idle watchers that have requested them. The shortest
# interval is 100ms. 0 selects 10 minutes.
#watch-progress-notify-interval: "10m"

# Memory limit in bytes for the watchers of all clients. Each watcher is charged 512 bytes plus the
# size of its key and range end. One stream may use three quarters of the limit. 0 means no limit.
# The default shrinks with --memory-limit-bytes.
#max-watcher-bytes: 134217728

# Memory limit in bytes for the whole member, at least 134217728. Work that does not fit waits, and
# so do further connections. 0 takes the container's limit, if there is one. -1 means no limit.
#memory-limit-bytes: 0

# etcd version that this member reports in /version, in Status and in its metrics. Set it for
# clients that require a particular version. It does not change the member's behaviour.
#reported-version: "3.5.30"

# --- Clustering

# Comma-separated URLs at which the other members reach this member. At the first start they must
# match this member's entry in --initial-cluster. If you change them at a later start, the cluster
# records the new URLs, provided that the old ones no longer answer.
#initial-advertise-peer-urls: "http://localhost:2380"

# All members of the cluster, as comma-separated name=URL pairs. Repeat a name to give a member
# several URLs. If you set --name but not this option, the cluster consists of this member at its
# --initial-advertise-peer-urls. Applies only at the first start.
#initial-cluster: "default=http://localhost:2380"

# Use new when all members start together to form a cluster. Use existing when this member has been
# added to a running cluster. Must be "new" or "existing". Applies only at the first start.
#initial-cluster-state: "new"

# Text from which the cluster ID and the member IDs are derived, together with the peer URLs. Give
# each cluster its own token, so that clusters with the same URLs get different IDs. Applies only at
# the first start.
#initial-cluster-token: "etcd-cluster"

# Use Raft's pre-vote phase: a member starts an election only after a majority has confirmed that it
# could win.
#pre-vote: true

# Peer URL of any member of the running cluster to which this member has been added, or several URLs
# separated by commas. It replaces --initial-cluster and --initial-cluster-state. Applies only at
# the first start.
#initial-join: ""

# Run this member as a witness, which votes but stores no data and never leads. Use the same value
# at every start.
#witness: false

# Comma-separated names of the witnesses in --initial-cluster. They must be fewer than a majority.
# Give the same names to every member of a new cluster. Applies only at the first start.
#initial-witnesses: []

# Comma-separated URLs at which clients reach this member. The member publishes them to the cluster
# at each start, and clients find them in the member list. A witness ignores this option.
#advertise-client-urls: "http://localhost:2379"

# Selects whether --auto-compaction-retention is a time (periodic) or a number of revisions
# (revision).
#auto-compaction-mode: "periodic"

# Amount of key history to keep. The leader compacts older revisions. In periodic mode, give a
# duration such as 30m or a number of hours. In revision mode, give a number of revisions. 0
# disables automatic compaction.
#auto-compaction-retention: "0"

# Refuse to add, remove or promote a member if too few members are reachable for the cluster to keep
# its quorum.
#strict-reconfig-check: true

# Maximum number of learners (non-voting members) in the cluster. Use the same value on all members.
#max-learners: 1

# --- Security

#peer-transport-security:
# TLS certificate (PEM) that this member presents to members that connect to it. Intermediate CA
# certificates follow it in the same file.
#  cert-file: ""
# Private key (PEM) for --peer-cert-file.
#  key-file: ""
# TLS client certificate (PEM) for connections that this member opens to a peer URL. The default is
# --peer-cert-file.
#  client-cert-file: ""
# Private key (PEM) for --peer-client-cert-file.
#  client-key-file: ""
# Trusted CA bundle (PEM). If it is set, all members must present a certificate issued by one of
# these CAs.
#  trusted-ca-file: ""
# Certificate revocation lists (CRLs), in PEM or DER. This member rejects the certificates that they
# revoke.
#  crl-file: ""
# Require members to present a certificate (mutual TLS) issued by a CA in --peer-trusted-ca-file.
# Without that option, the system's trusted CAs are used.
#  client-cert-auth: false
# Comma-separated common names (CNs). If set, members must present a certificate with one of them.
#  allowed-cn: []
# Comma-separated hosts. If set, members must present a certificate that is valid for one of them.
#  allowed-hostname: []
# Encrypt connections with members using a generated self-signed certificate, and verify no
# certificates. This prevents eavesdropping, but does not authenticate the other side.
#  auto-tls: false
# Accept a connecting member even if the subject alternative names (SANs) of its certificate match
# none of the hosts in its peer URLs.
#  skip-client-san-verification: false

# Comma-separated IANA names of the TLS cipher suites to allow for members and clients. By default
# all suites with forward secrecy and authenticated encryption are allowed.
#cipher-suites: []

# Minimum TLS version for connections with members and clients. Must be "TLS1.2" or "TLS1.3".
#tls-min-version: "TLS1.2"

# Maximum TLS version for connections with members and clients. Must be "TLS1.2" or "TLS1.3".
#tls-max-version: "TLS1.3"

# Validity period of the self-signed certificates that this member generates. Unit: years. Must be
# from 1 to 100.
#self-signed-cert-validity: 1

# TLS certificate (PEM) of the status page.
#status-cert-file: ""

# Private key (PEM) for --status-cert-file.
#status-key-file: ""

# Trusted CA bundle (PEM). With it, clients of the status page need a certificate.
#status-trusted-ca-file: ""

# Comma-separated origins (URLs) whose web pages may call this server from a browser (CORS).
# Requests from other pages are refused. * allows all origins.
#cors: ""

# Comma-separated host names that HTTP requests without TLS may use in their Host header. This
# protects against DNS rebinding. * allows all names.
#host-whitelist: "*"

# Alias for --experimental-peer-skip-client-san-verification, as etcd 3.6 names it.
#peer-skip-client-san-verification: false

#client-transport-security:
# TLS certificate (PEM) that this member presents to clients that connect to it. Intermediate CA
# certificates follow it in the same file.
#  cert-file: ""
# Private key (PEM) for --cert-file.
#  key-file: ""
# TLS client certificate (PEM) for connections that this member opens to a client URL. The default
# is --cert-file.
#  client-cert-file: ""
# Private key (PEM) for --client-cert-file.
#  client-key-file: ""
# Trusted CA bundle (PEM). If it is set, all clients must present a certificate issued by one of
# these CAs.
#  trusted-ca-file: ""
# Certificate revocation lists (CRLs), in PEM or DER. This member rejects the certificates that they
# revoke.
#  crl-file: ""
# Require clients to present a certificate (mutual TLS) issued by a CA in --trusted-ca-file. Without
# that option, the system's trusted CAs are used.
#  client-cert-auth: false
# Comma-separated hosts. If set, clients must present a certificate that is valid for one of them.
#  allowed-hostname: []
# Encrypt connections with clients using a generated self-signed certificate, and verify no
# certificates. This prevents eavesdropping, but does not authenticate the other side.
#  auto-tls: false

# --- Auth

# Kind of token that a login returns: simple, or jwt followed by the settings sign-method, priv-key,
# pub-key, ttl and aud (see docs/kvstore/auth.md). An empty value disables password logins. Use the
# same value on all members.
#auth-token: "simple"

# Time after its last use at which a simple token expires. Unit: s.
#auth-token-ttl: 300

# bcrypt cost for new passwords, from 4 to 31. Each step doubles the CPU time of a login, and of an
# attempt to guess the password.
#bcrypt-cost: 10

# --- Profiling and Monitoring

# Additional comma-separated URLs that serve only /metrics and the health probes.
#listen-metrics-urls: ""

# Log a warning when applying a batch of commands takes longer than this. 0 disables the warning.
#warning-apply-duration: "100ms"

# Log a warning when a request takes longer than this, at most once per second. 0 disables the
# warning.
#warning-unary-request-duration: "300ms"

# Interval at which the leader compares the members' data to detect corruption. For each check,
# every member reads its data at up to 16 MiB/s, or about a minute per GiB. An hourly check finds a
# difference before it has spread far. 0 disables the check. Must be at least 0s.
#corrupt-check-time: "1h"

# etcd's level of detail for metrics: basic or extensive. /metrics is the same with both values, and
# always includes request latencies.
#metrics: "basic"

# --- Logging

# Log format: capnslog (text), zap (JSON) or console (text). Only zap and console can write to files
# or to several outputs.
#logger: "capnslog"

# Comma-separated log destinations: default (standard error), stderr, stdout, systemd/journal (also
# standard error) or a file path. With a file or several outputs, --logger defaults to zap.
#log-outputs: ["default"]

# Minimum severity of the messages to log: debug, info, warn, error, panic or fatal.
#log-level: "info"

# Log format as etcd 3.6 names it: json or console (text). It overrides --logger.
#log-format: ""

# --- Experimental

# At startup, compare this member's data with that of the other members before serving clients. If
# the data differs, the member refuses to serve.
#experimental-initial-corrupt-check: false

# Comma-separated feature gates, each written as Name=true or Name=false. The flag may be repeated.
# InitialCorruptCheck is equivalent to --experimental-initial-corrupt-check. The other gates of etcd
# 3.6 and 3.7 have no effect.
#feature-gates: []

# Alias for --corrupt-check-time, as etcd 3.4 and 3.5 name it. Must be at least 0s.
#experimental-corrupt-check-time: "1h"

# Alias for --watch-progress-notify-interval, as etcd 3.4 and 3.5 name it.
#experimental-watch-progress-notify-interval: "10m"

# Alias for --warning-apply-duration, as etcd 3.4 and 3.5 name it.
#experimental-warning-apply-duration: "100ms"

# Alias for --warning-unary-request-duration, as etcd 3.4 and 3.5 name it.
#experimental-warning-unary-request-duration: "300ms"

# Alias for --max-learners, as etcd 3.4 and 3.5 name it.
#experimental-max-learners: 1

# Alias for --snapshot-catchup-entries, as etcd 3.4 and 3.5 name it.
#experimental-snapshot-catchup-entries: 5000

# --- Unsafe

# Start a new single-member cluster from this member's data. Use this to recover when a majority of
# the members is permanently lost. It serves once, and then needs a start without it. See
# docs/kvstore/runbooks.md.
#force-new-cluster: false

# Take part in the cluster although an earlier run has stopped with a verdict, for example because
# this member seemed to have lost data. If the verdict was right, acknowledged writes can be lost.
# It serves once, and then needs a start without it.
#withdraw-verdict: false

# Do not sync writes to disk (no fsync). Writes are faster, but a power failure can lose
# acknowledged writes. Use this only for tests.
#unsafe-no-fsync: false

# --- Deprecated

# etcd 3.3's name for --log-outputs. If both are set, --log-outputs applies.
#log-output: ["default"]

# Alias for --log-level=debug.
#debug: false
