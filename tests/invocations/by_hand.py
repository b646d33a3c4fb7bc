"""The invocations that no table gives: what options mean together, what shells and files make of them, what a later start
makes of an earlier one."""
from invocation import BASE, Invocation

OWN_CLUSTER = ("initial-cluster",)
OWN_CLIENTS = ("listen-client-urls", "advertise-client-urls")


def invocations():
    yield from words()
    yield from spellings()
    yield from numbers()
    yield from urls()
    yield from clusters()
    yield from together()
    yield from logs()
    yield from variables()
    yield from files()
    yield from values_in_files()
    yield from first_starts()
    yield from later_starts()


def each(flags, names=(), **more):
    """One invocation for each line."""
    for line in flags.strip().splitlines():
        yield Invocation(line.strip(), flags=line.strip(), names=names, **more)


def words():
    """Without flags of ours before them: the first word decides."""
    everything = tuple(BASE)
    yield from each("""
        --help
        -h
        -help
        --help=anything
        --help --nonsense
        --name=a --help
        --nonsense --help
        --election-timeout=abc --help
        --version
        -version
        --version=true
        --version --election-timeout=1
        --version --election-timeout=abc
        --version=perhaps
        --version --name a b
        version
        help
        start
        -
        -- start
        gateway
        gateway --help
        grpc-proxy
        grpc-proxy --help
        """, names=("version", "help", "start", "'-'", "nonsense", "election-timeout"), without=everything)


def spellings():
    yield from each("""
        -name default
        --name default
        -name=default
        ---name=default
        --=default
        -=default
        --
        --name=a=b
        --Name=default
        --nmae=default
        --data=x
        --data_dir=x
        --eletion-timeout=50
        --no-pre-vote
        --pre-vote false
        --pre-vote=T
        --pre-vote=0
        --pre-vote=FALSE
        --pre-vote=TrUe
        --pre-vote=yes
        --pre-vote=
        --pre-vote=' true'
        --pre-vote --strict-reconfig-check
        --name default rest
        --name default ''
        --name
        --name ''
        --name ' default'
        --name '"default"'
        --name Default
        —name=default
        --election-timeout=1 --election-timeout=50
        --election-timeout=50 --election-timeout=1
        --election-timeout=x --election-timeout=50
        --initial-cluster=x --initial-cluster=default={peer}
        --listen-client-urls=http://example.com:1 --listen-client-urls={client}
        --snapshot
        --snapshot 5
        --config={dir}/base.yaml
        --vv=5 --v
        """, names=("name", "default", "data", "eletion-timeout", "pre-vote", "election-timeout", "false", "rest", "5", "''"))


def numbers():
    yield from each("""
        --snapshot-count=0x3e8
        --snapshot-count=0b1111101000
        --snapshot-count=01750
        --snapshot-count=0o1750
        --snapshot-count=1_000
        --snapshot-count=1__000
        --snapshot-count=+1000
        --snapshot-count=' 1000'
        --snapshot-count=1e3
        --snapshot-count=1000.0
        --snapshot-count=
        --snapshot-count=0
        --snapshot-count=08
        --snapshot-count=18446744073709551615
        --snapshot-count=18446744073709551616
        --quota-backend-bytes=-0x10
        --quota-backend-bytes=9223372036854775808
        --quota-backend-bytes=0
        --max-concurrent-streams=0
        --max-concurrent-streams=4294967295
        --max-txn-ops=0
        --max-request-bytes=0
        --max-request-bytes=20000000
        --backend-batch-limit=-1
        --bcrypt-cost=3
        --bcrypt-cost=32
        --auth-token-ttl=0
        --grpc-keepalive-min-time=0
        --grpc-keepalive-min-time=0s
        --grpc-keepalive-min-time=-5s
        --grpc-keepalive-min-time=1.5s
        --grpc-keepalive-min-time=1h30m10s
        --grpc-keepalive-min-time=100us
        --grpc-keepalive-min-time=5S
        --grpc-keepalive-min-time='5 s'
        --grpc-keepalive-min-time=1d
        --grpc-keepalive-min-time=
        --grpc-keepalive-interval=0s
        --grpc-keepalive-timeout=-1s
        --experimental-corrupt-check-time=-1s
        --experimental-watch-progress-notify-interval=1ms
        --experimental-warning-apply-duration=0s
        --auto-compaction-retention=-1
        --auto-compaction-retention=0
        --auto-compaction-retention=5
        --auto-compaction-retention=90m
        --auto-compaction-retention=1.5
        --auto-compaction-retention=1h --auto-compaction-mode=revision
        --auto-compaction-retention=1000 --auto-compaction-mode=revision
        --auto-compaction-mode=
        --auto-compaction-mode=Periodic
        """, names=("snapshot-count", "quota-backend-bytes", "grpc-keepalive-min-time", "corrupt-check-time",
                    "auto-compaction"))


def urls():
    yield from each("""
        --listen-client-urls=127.0.0.1:1
        --listen-client-urls=http://127.0.0.1
        --listen-client-urls={client}/
        --listen-client-urls={client}?a=b
        --listen-client-urls={client}#a
        --listen-client-urls=ftp://127.0.0.1:1
        --listen-client-urls=HTTP://127.0.0.1:1x
        --listen-client-urls={client},
        --listen-client-urls={client},{extra}
        --listen-client-urls=' {client} , {extra} '
        --listen-client-urls={client},{client}
        --listen-client-urls={client},{peer}
        --listen-client-urls=http://127.0.0.1:65536
        --listen-client-urls=http://127.0.0.1:0
        --listen-client-urls=http://127.0.0.1:
        --listen-client-urls=http://:::1
        --listen-client-urls=http://192.0.2.1:2379
        --listen-client-urls=http://example.invalid:2379
        --listen-client-urls=http://127.0.0.1:-1
        --listen-client-urls=//127.0.0.1:1
        --listen-peer-urls={peer}/raft
        --listen-peer-urls=http://192.0.2.1:2380
        --listen-peer-urls={peer},{peer}
        --listen-peer-urls={peer},{extra}
        --listen-metrics-urls={client}
        --listen-metrics-urls={extra}/metrics
        --listen-metrics-urls=http://example.invalid:1
        --advertise-client-urls=http://example.invalid:2379
        --advertise-client-urls=http://example.invalid
        --advertise-client-urls=http://0.0.0.0:2379
        --advertise-client-urls=http://a:1,http://a:1
        --advertise-client-urls=http://a:1/
        --initial-advertise-peer-urls=http://:2380
        --initial-advertise-peer-urls={peer},
        --cors=*
        --cors=http://a.b:80,http://c.d:80
        --cors=http://a.b
        --host-whitelist=
        --host-whitelist=a,,b
        """, names=("127.0.0.1", "192.0.2.1", "example.invalid", "listen-client-urls", "listen-peer-urls",
                    "advertise-client-urls", "initial-advertise-peer-urls", "ftp", "http://a"))


def clusters():
    yield from each("""
        --initial-cluster=default={peer},
        --initial-cluster=,default={peer}
        --initial-cluster=' default={peer}'
        --initial-cluster='default = {peer}'
        --initial-cluster='default= {peer} '
        --initial-cluster={peer}
        --initial-cluster==
        --initial-cluster=default=
        --initial-cluster=default={peer}/
        --initial-cluster=default=127.0.0.1:1
        --initial-cluster=Default={peer}
        --initial-cluster=other={peer}
        --initial-cluster=default={other}
        --initial-cluster=default={peer},default={other}
        --initial-cluster=default={peer},default={peer}
        --initial-cluster=default={peer},other={peer}
        --initial-cluster=default=default={peer}
        --initial-cluster=default={peer};other={other}
        --initial-cluster='default={peer} other={other}'
        --name=a --initial-cluster=a={peer}
        --name=a
        --name=a --initial-cluster=b={peer}
        --name='a b' --initial-cluster='a b={peer}'
        --name=größe --initial-cluster=größe={peer}
        --name=a=b --initial-cluster=a=b={peer}
        --name=a,b --initial-cluster=a,b={peer}
        --name='' --initial-cluster=={peer}
        --initial-advertise-peer-urls={peer},{other} --initial-cluster=default={peer},default={other}
        --initial-advertise-peer-urls={peer},{other} --initial-cluster=default={other},default={peer}
        --initial-advertise-peer-urls={peer},{other}
        --initial-cluster-state=existing
        --initial-cluster-state=existing --initial-cluster=other={peer}
        --initial-cluster-state=New
        --initial-cluster-state=
        --initial-cluster-token=
        --initial-cluster-token='a b'
        """, names=("default", "other", "initial-cluster", "127.0.0.1", '"a"', "a=b", "a,b", '"b"'))
    yield from each("""
        --initial-cluster=default={peer},other={other}
        """, waits=True)
    yield Invocation("--name alone makes a cluster of one", flags="--name=a", without=OWN_CLUSTER)
    yield Invocation("the default name needs --initial-cluster for another URL", without=OWN_CLUSTER,
                     names=("initial-cluster", "default"))


def together():
    yield from each("""
        --heartbeat-interval=10 --election-timeout=49
        --heartbeat-interval=10 --election-timeout=50
        --heartbeat-interval=30 --election-timeout=170
        --heartbeat-interval=1000 --election-timeout=50001
        --heartbeat-interval=18446744073709551615
        --election-timeout=0
        --heartbeat-interval=0 --election-timeout=0
        --discovery={other}/t
        --discovery-srv=example.invalid
        --discovery-srv=example.invalid --discovery={other}/t
        --discovery-fallback=proxy --discovery-proxy=x
        --proxy=off --proxy-dial-timeout=5
        --proxy=sometimes
        --experimental-enable-lease-checkpoint-persist
        --experimental-enable-lease-checkpoint --logger=zap
        --experimental-enable-lease-checkpoint --experimental-enable-lease-checkpoint-persist
        --auth-token=
        --auth-token=simple,a=b
        --auth-token=jwt
        --auth-token=Simple
        --auth-token=simple,a
        --auth-token=simple,a=b,a=c
        --auth-token=jwt,sign-method=none
        --auth-token=jwt,sign-method=HS256
        --auth-token=jwt,sign-method=HS256,priv-key={dir}/base.yaml
        --auth-token=jwt,sign-method=HS256,priv-key={dir}/base.yaml,ttl=1h,a=b
        --auth-token=jwt,sign-method=HS256,priv-key={dir}/base.yaml,ttl=soon
        --auth-token=jwt,sign-method=HS256,priv-key={dir}/missing.key
        --auth-token=jwt,sign-method=RS256,priv-key={dir}/base.yaml
        --auth-token=jwt,sign-method=ES256,pub-key={dir}/base.yaml
        --enable-v2 --enable-pprof --metrics=extensive
        --force-new-cluster --unsafe-no-fsync
        --wal-dir={dir}/data
        --wal-dir={dir}/data/member/wal
        --wal-dir=
        """, names=("heartbeat-interval", "election-timeout", "discovery", "proxy", "checkpoint", "auth"))
    yield Invocation("--discovery without --initial-cluster", flags="--discovery={other}/t", without=OWN_CLUSTER,
                     waits=True)
    yield Invocation("--discovery-srv without --initial-cluster", flags="--discovery-srv=", without=OWN_CLUSTER,
                     names=("initial-cluster",))
    yield Invocation("--listen-client-urls without --advertise-client-urls", flags="--listen-client-urls={client}",
                     without=OWN_CLIENTS, names=("advertise-client-urls",))
    yield Invocation("--data-dir is a file", flags="--data-dir={dir}/base.yaml", names=("base.yaml",))
    yield Invocation("--data-dir holds other things", makes={"{dir}/data/notes": "a"})


def logs():
    yield from each("""
        --logger=zap --log-outputs={dir}/log
        --logger=zap --log-outputs=stderr,{dir}/log
        --logger=zap --log-outputs=stdout
        --logger=zap --log-outputs=default,stderr
        --logger=zap --log-outputs=/dev/null/log
        --logger=zap --log-outputs=
        --logger=zap --log-level=error
        --logger=zap --debug
        --logger=Zap
        --logger=
        --log-outputs=stdout
        --log-outputs={dir}/log
        --log-outputs=stderr,stdout
        --log-output=stderr
        --log-output=stderr --log-outputs=stderr
        --log-output=stderr --log-outputs=stdout
        --log-level=WARN
        --log-level=warning
        --log-level=
        --debug --log-level=error
        --log-package-levels=a=b=c
        """, names=("log-output", "logger", "log-level", "/dev/null/log", "default"))


def variable(title, names=(), flags="", without=(), **values):
    return Invocation(title, environment=values, names=(*values, *names), flags=flags, without=without)


def variables():
    yield variable("a variable and its flag, equal", ETCD_ELECTION_TIMEOUT="50")
    yield variable("a variable and its flag, different", ETCD_ELECTION_TIMEOUT="60")
    yield variable("an empty variable and its flag", ETCD_ELECTION_TIMEOUT="")
    yield variable("a bad variable and its flag", ETCD_ELECTION_TIMEOUT="x")
    yield variable("an empty variable", ETCD_ELECTION_TIMEOUT="", without=("election-timeout", "heartbeat-interval"))
    yield variable("an empty variable for a name", ETCD_NAME="")
    yield variable("an unknown variable", ETCD_ELETION_TIMEOUT="50")
    yield variable("a variable in lower case", etcd_name="a")
    yield variable("a variable of etcdctl", ETCDCTL_API="3")
    yield variable("the variable that images set", ETCD_VERSION="3.4.23")
    yield variable("a variable with blanks", ETCD_MAX_WALS=" 5")
    yield variable("a variable in quotes", ETCD_MAX_WALS='"5"')
    yield variable("a boolean variable", ETCD_PRE_VOTE="t")
    yield variable("a bad boolean variable", ETCD_PRE_VOTE="yes")
    yield variable("a variable for an ignored flag", ETCD_SNAPSHOT="anything")
    yield variable("two bad variables", ETCD_MAX_WALS="x", ETCD_MAX_SNAPSHOTS="y")
    yield variable("a variable that is out of bounds", ETCD_ELECTION_TIMEOUT="60000", without=("election-timeout",))
    yield variable("a variable that does not fit a flag", ETCD_ELECTION_TIMEOUT="49", without=("election-timeout",),
                   names=("election-timeout",))
    yield variable("client URLs by variable, without those to advertise", ETCD_LISTEN_CLIENT_URLS="{client}",
                   without=OWN_CLIENTS, names=("advertise-client-urls",))
    yield variable("client URLs by variables", ETCD_LISTEN_CLIENT_URLS="{client}", ETCD_ADVERTISE_CLIENT_URLS="{client}",
                   without=OWN_CLIENTS)
    yield variable("a cluster by variable", ETCD_INITIAL_CLUSTER="default={peer}", without=OWN_CLUSTER)
    yield variable("a state by variable that there is none of", ETCD_INITIAL_CLUSTER_STATE="old")
    yield variable("a file by variable", ETCD_CONFIG_FILE="{dir}/base.yaml")
    yield variable("a missing file by variable", ETCD_CONFIG_FILE="{dir}/missing.yaml", names=("missing.yaml",))
    yield variable("a file by flag, another by variable", ETCD_CONFIG_FILE="{dir}/missing.yaml",
                   flags="--config-file={dir}/base.yaml")
    yield variable("with a file, variables do not count", ETCD_MAX_WALS="x", flags="--config-file={dir}/base.yaml")
    yield variable("with a file, a variable does not contradict a flag", ETCD_MAX_WALS="5",
                   flags="--max-wals=5 --config-file={dir}/base.yaml")
    yield variable("--version looks at no variable", ETCD_MAX_WALS="x", flags="--version")


def file(title, text, names=(), flags="", without=(), **more):
    return Invocation(title, file=text, names=names, flags=flags, without=without, **more)


def files():
    only = {"without": tuple(BASE)}
    yield file("a file", "")
    yield file("with a file, bad flags that can be read do not count", "", flags="--election-timeout=1 --logger=x")
    yield file("with a file, flags must still be readable", "", flags="--election-timeout=x", names=("election-timeout",))
    yield file("with a file, words are refused", "", flags="word", names=("word",))
    yield file("client URLs in a file, without those to advertise", "", without=("advertise-client-urls",),
               names=("advertise-client-urls",))
    yield file("a list in place of a map", "- a\n- b\n", **only)
    yield file("a text in place of a map", "name\n", **only)
    yield file("a file that ends in a quote", 'name: "default\n')
    yield file("a tab before a key", "\tname: default\n")
    yield file("a key without a blank behind the colon", "name:default\n")
    yield file("a key that is indented", "  name: default\n")
    yield file("an unknown key", "eletion-timeout: 50\n")
    yield file("a key with underscores", "max_wals: x\n")
    yield file("a key in upper case", "MAX-WALS: 5\n")
    yield file("a key in upper case with a bad value", "MAX-WALS: x\n", names=("max-wals",))
    yield file("a key with dashes before it", "--max-wals: x\n")
    yield file("a key twice", "max-wals: 6\nmax-wals: 7\n")
    yield file("a second document", "---\nmax-wals: x\n")
    yield file("a comment behind a value", "max-wals: 6 # files\n")
    yield file("a comment that touches the value", "max-wals: 6# files\n", names=("max-wals",))
    yield file("line ends of Windows", "max-wals: 6\r\nname: default\r\n")
    yield file("an anchor", "max-wals: &most 6\nmax-snapshots: *most\n")
    yield file("an unknown anchor", "max-wals: *most\n")
    yield file("a merged map", "common: &common\n  max-wals: x\n<<: *common\n", names=("max-wals",))
    yield Invocation("a file that is a directory", flags="--config-file={dir}", names=("{dir}",))
    yield Invocation("an empty name of a file", flags="--config-file=")


def values_in_files():
    for text in ("name:", "name: ~", "name: ''", "name: 5", "name: yes", "name: 1e3", "name: 2026-01-01", "name: [default]",
                 "name: {a: b}", "name: !!str default", "name: default  ", "name: 'default'",
                 "max-wals: 1_0", "max-wals: 0x10", "max-wals: 010", "max-wals: 0o10", "max-wals: 1e1", "max-wals: 1.5",
                 "max-wals: +5", "max-wals: -5", "max-wals: '5'", "max-wals: 18446744073709551616", "max-wals: true",
                 "max-wals: null", "max-wals: [5]", "max-wals: .inf",
                 "pre-vote: yes", "pre-vote: on", "pre-vote: y", "pre-vote: 'true'", "pre-vote: 1", "pre-vote: TRUE",
                 "pre-vote: tRUE", "pre-vote: ~",
                 "grpc-keepalive-min-time: 5000000000", "grpc-keepalive-min-time: 5s", "grpc-keepalive-min-time: '5s'",
                 "grpc-keepalive-min-time: 5e9", "grpc-keepalive-min-time: -1", "grpc-keepalive-min-time: 0.5",
                 "log-outputs: [default]", "log-outputs: default", "log-outputs: []", "log-outputs: [5]",
                 "log-outputs: [stderr, stdout]", "host-whitelist: [a]", "cors: ['*']", "cors: '*'",
                 "auto-compaction-retention: 1", "auto-compaction-retention: '1'",
                 "auto-compaction-mode: periodic\nauto-compaction-retention: '1'", "metrics: 5",
                 "discovery: {other}/t", "experimental-corrupt-check-time: 3600000000000"):
        key = text.partition(":")[0]
        yield file(text.replace("\n", "; "), text + "\n", names=(key,))
    for text in ("listen-client-urls: ['{client}']", "listen-client-urls:\n  - '{client}'", "listen-client-urls: '{client}/'",
                 "listen-client-urls: '{client},{extra}'", "listen-client-urls: http://example.invalid:1",
                 "listen-client-urls: 5"):
        yield file(text.replace("\n", "; "), text + "\n", names=("listen-client-urls", "{client}", "example.invalid"),
                   without=("listen-client-urls",))
    for text in ("initial-cluster: >\n  default={peer}", "initial-cluster: default={other}", "initial-cluster: [default={peer}]",
                 "initial-cluster: {default: '{peer}'}", "initial-cluster: ''"):
        yield file(text.replace("\n", "; "), text + "\n", names=("initial-cluster", "default"), without=OWN_CLUSTER)
    yield file("initial-cluster-state: old", "initial-cluster-state: old\n", names=("old",))
    yield file("initial-cluster-state: ''", "initial-cluster-state: ''\n")


def first_starts():
    yield Invocation("something else in the data directory's member", makes={"{dir}/data/member/notes": "a"})
    yield Invocation("a data directory that is there and empty", makes={"{dir}/data/.keep": ""})
    yield Invocation("the name gives the data directory", without=("data-dir",))
    yield Invocation("a data directory for each name", flags="--name=a --initial-cluster=a={peer}", without=("data-dir",))


def later(title, first="", second="", **more):
    return Invocation(title, flags=second, before=(Invocation("first", flags=first),), **more)


def later_starts():
    yield later("a later start")
    yield later("a later start with another cluster", second="--initial-cluster=default={other}")
    yield later("a later start with a cluster that cannot be read", second="--initial-cluster=garbage")
    yield later("a later start without the member in its cluster", second="--initial-cluster=other={peer}")
    yield later("a later start with another token", second="--initial-cluster-token=other")
    yield later("a later start as an existing member", second="--initial-cluster-state=existing")
    yield later("a later start with a state that there is none of", second="--initial-cluster-state=old",
                names=("initial-cluster-state",))
    yield later("a later start with another name", second="--name=other")
    yield later("a later start with other URLs to advertise", second="--initial-advertise-peer-urls={other}")
    yield later("a later start with a URL to advertise without a host", second="--initial-advertise-peer-urls=http://:1",
                names=("initial-advertise-peer-urls",))
    yield later("a later start on other ports", second="--listen-client-urls={extra} --listen-peer-urls={other}")
    yield later("a later start without pre-vote", first="--pre-vote=true", second="--pre-vote=false")
    yield later("a later start with --force-new-cluster", second="--force-new-cluster")
    yield later("a later start with the same --wal-dir", first="--wal-dir={dir}/wal", second="--wal-dir={dir}/wal")
    yield later("a later start without --wal-dir", first="--wal-dir={dir}/wal")
    yield later("a later start with a new --wal-dir", second="--wal-dir={dir}/wal")
    yield later("a later start with discovery", second="--discovery={other}/t")
    yield later("a later start with other limits", second="--snapshot-count=5 --max-wals=1 --max-snapshots=1")
    yield later("a later start from a file", second="--config-file={dir}/base.yaml")
    yield later("a later start that is no first one for its flags", second="--initial-cluster=", without=OWN_CLUSTER)
