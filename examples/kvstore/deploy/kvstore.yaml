# A configuration file for kvstore: remove the # before the keys that you set. With a file, flags
# and environment variables are ignored.

# --- Member

# Human-readable name of this member.
#name: "default"

# Path to the data directory. If it is not set: ${name}.etcd.
#data-dir: ""

# Path to a directory for the log, on a device of its own, e.g.; the same at every start. Left out,
# the log lies in the data directory.
#wal-dir: ""

# How the log lies on the disk: as a write-ahead log, or in LevelDB. A member stays with what it
# began with. Must be "wal" or "leveldb". Counts only at the first start.
#log-storage: "wal"

# Number of applied entries that trigger a snapshot. 0 means the default. Must be at most
# 100000000000000000.
#snapshot-count: 100000

# Number of entries kept behind a snapshot, from which slow followers catch up without it; those of
# the last 64 MiB are kept, too. 0 means the default. Must be at most 100000000000000000.
#snapshot-catchup-entries: 5000

# Most bytes of a snapshot that go to another member in a second, at least 65536; 0 for no limit.
#snapshot-bytes-per-second: 0

# Most files of the write-ahead log to retain that are not needed any more, 0 for any number. They
# are used again, which is faster than new ones.
#max-wals: 5

# Time between heartbeats of the leader. Unit: ms. Must be at least 1.
#heartbeat-interval: 100

# Time without a leader after which a follower campaigns, at least 5 heartbeat intervals; fractions
# of a heartbeat interval do not count. Unit: ms. Must be from 1 to 50000.
#election-timeout: 1000

# At the start, leave out most of the time that a member waits for a leader. A member that is a
# cluster by itself does not wait at all.
#initial-election-tick-advance: true

# List of URLs to listen on for other members; IP addresses or localhost.
#listen-peer-urls: "http://localhost:2380"

# Addresses to serve clients on: gRPC and HTTP/1.1 on each.
#listen-client-urls: "http://localhost:2379"

# Addresses for clients of HTTP/1.1 alone. If there are any, --listen-client-urls serves gRPC alone.
#listen-client-http-urls: ""

# Size of the store from which on nothing can be put: see Quota in operations.md. 0 means 2 GiB, a
# negative number no quota.
#quota-backend-bytes: 0

# Most comparisons, and most operations in each branch, of a transaction.
#max-txn-ops: 128

# Most bytes of a request that writes, as it goes into the log; the same at all members. gRPC takes
# 512 KiB more. With 0 nothing can be written. Must be at most 33554432.
#max-request-bytes: 1572864

# Most calls that one connection may have under way at a time, beside its watches and other waiting
# calls; more wait at the client. 0 for any number.
#max-concurrent-streams: 1000

# Clients that ping more often than so are disconnected; 0 for none. In nanoseconds.
#grpc-keepalive-min-time: 5000000000

# A client that has been silent for so long is pinged; 0 for never. In nanoseconds.
#grpc-keepalive-interval: 15000000000

# So long after that its connection is closed, if nothing has come. In nanoseconds.
#grpc-keepalive-timeout: 15000000000

# Offer the methods of gRPC as JSON, too, under /v3/ on the client addresses.
#enable-grpc-gateway: true

# How often watchers that ask for it are told how far they are while nothing happens, 100ms at the
# shortest; 0 for ten minutes. In nanoseconds.
#watch-progress-notify-interval: 600000000000

# Memory for the watchers of all clients, each counted as 512 bytes and both ends of its range. One
# stream may take three quarters. 0 for no limit.
#max-watcher-bytes: 134217728

# The etcd version that this member reports in /version, Status and metrics, for clients that insist
# on another one. It changes no behaviour.
#reported-version: "3.5.24"

# --- Clustering

# List of this member's peer URLs, as the others reach it. At the first start it must equal its
# entry in --initial-cluster. A changed value at a later start replaces the recorded URLs if those
# no longer answer.
#initial-advertise-peer-urls: "http://localhost:2380"

# All members as name=URL, with commas between them; a name may stand several times. If only --name
# is changed: its advertised peer URLs. Counts only at the first start.
#initial-cluster: "default=http://localhost:2380"

# Whether all members start together, or this one was added to a running cluster. Must be "new" or
# "existing". Counts only at the first start.
#initial-cluster-state: "new"

# Keeps clusters apart: equal members with another token have other IDs. Counts only at the first
# start.
#initial-cluster-token: "etcd-cluster"

# Ask whether an election could be won before starting it.
#pre-vote: true

# Addresses of this member that clients are told; published to all members at each start.
#advertise-client-urls: "http://localhost:2379"

# What --auto-compaction-retention counts: time (periodic) or revisions (revision).
#auto-compaction-mode: "periodic"

# History that is kept; the leader compacts what is older. A duration such as 30m, or a number of
# hours; with --auto-compaction-mode=revision a number of revisions. 0 keeps everything.
#auto-compaction-retention: "0"

# Refuse to add, remove or promote a member while too few of the others answer for the cluster to
# keep a majority.
#strict-reconfig-check: true

# Most members that only learn, at a time; the same at all members.
#max-learners: 1

# --- Security

#peer-transport-security:
# Certificate for https from members, in PEM, followed by its intermediate CAs.
#  cert-file: ""
# Key of that certificate, in PEM.
#  key-file: ""
# Certificate to show to others; empty: that of --peer-cert-file.
#  client-cert-file: ""
# Key of that certificate.
#  client-key-file: ""
# Trusted CA bundle, in PEM. All members then need a certificate from one of these CAs.
#  trusted-ca-file: ""
# CRLs, in PEM or DER. The certificates that they list as revoked are refused.
#  crl-file: ""
# Take only members that show a certificate of a CA in --peer-trusted-ca-file, or, without that, of
# one that the system trusts.
#  client-cert-auth: false
# Common names, of which a certificate must have one.
#  allowed-cn: []
# Hosts, for one of which a certificate must be valid.
#  allowed-hostname: []
# Encrypt with a certificate that this member makes for itself, and take any: that keeps listeners
# out, not impostors.
#  auto-tls: false
# Let a member connect with a certificate that is for none of the hosts in its peer URLs.
#  skip-client-san-verification: false

# Cipher suites by their IANA names, for members and clients; empty: all that are strong.
#cipher-suites: []

# Lowest version of TLS, for members and clients. Must be "TLS1.2" or "TLS1.3".
#tls-min-version: "TLS1.2"

# Highest version of TLS, for members and clients. Must be "TLS1.2" or "TLS1.3".
#tls-max-version: "TLS1.3"

# How long a certificate counts that this member makes for itself. Unit: years. Must be from 1 to
# 100.
#self-signed-cert-validity: 1

# Sites whose pages may use this server from a browser, as URLs with commas between them; * for all.
#cors: "*"

# Names of this server that HTTP requests may use, with commas between them; * for all. Against
# pages that have their own name point to this server.
#host-whitelist: "*"

# What etcd 3.6 calls --experimental-peer-skip-client-san-verification.
#peer-skip-client-san-verification: false

#client-transport-security:
# Certificate for https from clients, in PEM, followed by its intermediate CAs.
#  cert-file: ""
# Key of that certificate, in PEM.
#  key-file: ""
# Certificate to show to others; empty: that of --cert-file.
#  client-cert-file: ""
# Key of that certificate.
#  client-key-file: ""
# Trusted CA bundle, in PEM. All clients then need a certificate from one of these CAs.
#  trusted-ca-file: ""
# CRLs, in PEM or DER. The certificates that they list as revoked are refused.
#  crl-file: ""
# Take only clients that show a certificate of a CA in --trusted-ca-file, or, without that, of one
# that the system trusts.
#  client-cert-auth: false
# Hosts, for one of which a certificate must be valid.
#  allowed-hostname: []
# Encrypt with a certificate that this member makes for itself, and take any: that keeps listeners
# out, not impostors.
#  auto-tls: false

# --- Profiling and Monitoring

# More addresses to serve /metrics and the probes on, and nothing else.
#listen-metrics-urls: ""

# The log tells when applying a batch of commands takes longer; 0 for never. In nanoseconds.
#warning-apply-duration: 100000000

# The log tells when a request takes longer, at most once in a second; 0 for never. In nanoseconds.
#warning-unary-request-duration: 300000000

# How often the leader compares what the members hold; 0 for never. Once in an hour finds a
# difference before it has spread far, and costs each member a few seconds of reading per gigabyte.
# In nanoseconds. Must be at least 0s.
#corrupt-check-time: 3600000000000

# basic or extensive, as etcd has them. /metrics shows the same with both, latencies of requests,
# too.
#metrics: "basic"

# --- Logging

# Format of the log: capnslog (text), zap (JSON) or console (text, to any outputs).
#logger: "capnslog"

# List of default (standard error), stderr, stdout and, except with capnslog, file paths.
#log-outputs: ["default"]

# Least important lines to be logged: debug, info, warn, error, panic or fatal.
#log-level: "info"

# json or console (text), as etcd 3.6 calls the formats; in place of --logger.
#log-format: ""

# --- Experimental

# Compare what this member holds with the others before it serves clients, and refuse to serve if
# they hold something else.
#experimental-initial-corrupt-check: false

# As Name=true, with commas between them; the flag may be repeated. InitialCorruptCheck is
# --experimental-initial-corrupt-check; the others of etcd 3.6 and 3.7 change nothing.
#feature-gates: []

# What etcd 3.4 and 3.5 call --corrupt-check-time. In nanoseconds. Must be at least 0s.
#experimental-corrupt-check-time: 3600000000000

# What etcd 3.4 and 3.5 call --watch-progress-notify-interval. In nanoseconds.
#experimental-watch-progress-notify-interval: 600000000000

# What etcd 3.4 and 3.5 call --warning-apply-duration. In nanoseconds.
#experimental-warning-apply-duration: 100000000

# What etcd 3.4 and 3.5 call --warning-unary-request-duration. In nanoseconds.
#experimental-warning-unary-request-duration: 300000000

# What etcd 3.4 and 3.5 call --max-learners.
#experimental-max-learners: 1

# What etcd 3.4 and 3.5 call --snapshot-catchup-entries.
#experimental-snapshot-catchup-entries: 5000

# --- Unsafe

# Go on as the only member of a new cluster, with the data that is here: for when most members are
# gone for good. See operations.md, and leave it out at the next start.
#force-new-cluster: false

# Make nothing durable, which is faster: a machine that loses its power loses what was acknowledged.
# For tests.
#unsafe-no-fsync: false

# --- Deprecated

# What etcd 3.3 calls --log-outputs, which counts if both are given.
#log-output: ["default"]

# The same as --log-level=debug.
#debug: false
