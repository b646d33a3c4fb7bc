// Clients with an identity, and the judges that need a cluster with auth enabled.
'use strict';
const assert = require('assert').strict;
const { once } = require('events');
const { readFileSync } = require('fs');
const { setTimeout: sleep } = require('timers/promises');
const { Etcd3, EtcdAuthenticationFailedError, EtcdInvalidAuthTokenError, EtcdPermissionDeniedError } = require('etcd3');

const OPTIONS = {
  user: { type: 'string' }, // the judges act as this user, whose password is password-of-NAME
  certificates: { type: 'string' }, // identify by NAME.pem and NAME.key in this directory, and trust its ca.pem
  'token-seconds': { type: 'string' }, // how long the members accept a token
};
const LASTING_TTL_SECONDS = 12; // outlasts a restart of all members on a busy machine
// etcd3 repeats a call with an expired token from inside the member's circuit breaker. If that call is the breaker's trial
// after an outage and the repetition picks the same member, it waits for itself forever. docs/kvstore/auth.md gives this remedy.
const WITHOUT_CIRCUIT_BREAKERS = { host: () => ({ execute: async call => call() }) };

class Cluster {
  constructor(endpoints, prefix, options) {
    this.hosts = endpoints.split(',');
    this.prefix = prefix;
    this.user = options.user;
    this.certificates = options.certificates;
    this.tokenSeconds = Number(options['token-seconds'] ?? 0);
  }

  // Returns a new client that acts as the user, or an anonymous one if there is no user.
  connect(user = this.user, options = {}) {
    const settings = { hosts: this.hosts, ...options };
    if (user && this.certificates) {
      const read = name => readFileSync(`${this.certificates}/${name}`);
      settings.credentials = { rootCertificate: read('ca.pem'), certChain: read(`${user}.pem`), privateKey: read(`${user}.key`) };
      // Node.js refuses an IP address as the TLS server name, so this names the members' certificate.
      settings.grpcOptions = { 'grpc.ssl_target_name_override': 'member' };
    } else if (user) {
      settings.auth = { username: user, password: `password-of-${user}` };
      settings.faultHandling = WITHOUT_CIRCUIT_BREAKERS;
    }
    return new Etcd3(settings);
  }

  // Each use renews a simple token, so polling for the expiry would prevent it.
  async outliveTokens() {
    if (this.tokenSeconds > 0) await sleep(this.tokenSeconds * 1000 + 1500);
  }
}

// Has the program that started this one kill or start members.
async function ask(request) {
  console.log('ask:', request);
  const [answer] = await once(process.stdin, 'data');
  assert.equal(answer.toString(), 'done\n', `the answer to '${request}'`);
}

// A user can do nothing outside its prefix. A grant and a revocation take effect at once, also for a running watcher.
async function rights(own, cluster) {
  const key = 'lent-to-npm/key';
  const client = cluster.connect();
  const root = cluster.connect('root');
  const denied = (what, call) => assert.rejects(async () => call, EtcdPermissionDeniedError, what);
  await own.put('key').value('1');
  await denied('a put of a foreign key', client.put(key).value('1'));
  await denied('a get of all keys', client.getAll());
  await denied('adding a role', client.role('lent-to-npm').create());
  await denied('a watch of a foreign key', cluster.connect().watch().key(key).create());
  await assert.rejects(async () => cluster.connect('stranger').get(key),
    cluster.certificates ? EtcdPermissionDeniedError : EtcdAuthenticationFailedError, 'a get by an unknown user');

  const role = await root.role('lent-to-npm').create();
  await role.grant({ permission: 'Read', key });
  await root.user(cluster.user).addRole(role);
  const watcher = await cluster.connect().watch().key(key).create();
  const heard = [];
  watcher.on('put', kv => heard.push(kv.value.toString()));
  await Promise.all([once(watcher, 'put'), root.put(key).value('before').exec()]);
  assert.equal(await client.get(key).string(), 'before', 'a granted key');
  await denied('a put with the permission to read', client.put(key).value('1'));

  const ended = once(watcher, 'error');
  await root.user(cluster.user).removeRole(role);
  await root.put(key).value('after');
  await denied('a get after the revocation', client.get(key));
  const [error] = await ended;
  // etcd3 reopens the stream with the same token, which may have expired on a busy machine.
  assert(error instanceof EtcdPermissionDeniedError || error instanceof EtcdInvalidAuthTokenError, error);
  assert.deepEqual(heard, ['before'], 'the events of a watcher that lost its permission');
}

// Calls, watchers and leases go on when the tokens with which they began have expired.
async function expiry(own, cluster) {
  let logins = 0;
  const countLogins = ({ method }) => {
    if (method === 'authenticate') ++logins;
    return {};
  };
  const writer = cluster.connect(cluster.user, { defaultCallOptions: countLogins }).namespace(cluster.prefix);
  await writer.get('key');
  const early = await own.watch().key('key').create();
  const lease = cluster.connect().namespace(cluster.prefix).lease(2);
  await lease.put('leased').value('1');

  await cluster.outliveTokens();
  logins = 0;
  const late = await own.watch().key('key').create(); // on the stream of the early watcher
  await Promise.all([once(early, 'put'), once(late, 'put'), writer.put('key').value('1').exec()]);
  assert.equal(logins > 0, cluster.tokenSeconds > 0, 'whether the writer had to log in again');
  await once(lease, 'keepaliveSucceeded');
  assert.equal(await writer.get('leased').string(), '1', 'a key whose lease is kept alive');
  await lease.revoke();
}

// Adds the keys that are put to the set `heard`. etcd3 reopens a broken stream with its old token. If that token has
// expired, the member cancels the watcher, and the application has to resume it with a new client.
function follow(cluster, revision, heard) {
  const client = cluster.connect();
  client.namespace(cluster.prefix).watch().prefix('').startRevision(revision).watcher()
    .on('put', kv => {
      heard.add(kv.key.toString());
      revision = kv.mod_revision;
    })
    .on('error', error => {
      if (!(error instanceof EtcdInvalidAuthTokenError)) throw error;
      follow(cluster, revision, heard);
    });
}

// Repeats a put while the cluster has no leader. It must never fail because of its identity.
async function putPatiently(client, key) {
  for (;;) {
    try {
      return await client.put(key).value('').options({ deadline: Date.now() + 3000 });
    } catch (error) {
      if (error instanceof EtcdPermissionDeniedError || error instanceof EtcdAuthenticationFailedError) throw error;
      console.log('not acknowledged:', key, error.message);
      await sleep(100);
    }
  }
}

// A writer, its lease and a watcher go on after a leader kill and after a restart of all members. Their streams began with
// tokens that have expired by then.
async function failover(own, cluster) {
  const lease = own.lease(LASTING_TTL_SECONDS).on('lost', error => assert.fail(error));
  const { header } = await lease.put('leased').value('1');
  const heard = new Set();
  follow(cluster, header.revision, heard);
  while (!heard.has('leased')) await sleep(10);
  await cluster.outliveTokens();

  for (const requests of [['kill leader'], ['start', 'kill all', 'start']]) {
    for (const request of requests) await ask(request);
    let isRenewed = false;
    lease.once('keepaliveSucceeded', () => { isRenewed = true; });
    // The puts also renew the token, without which etcd3 cannot reopen the stream of the lease.
    const keys = [];
    while (keys.length < 10 || !isRenewed) {
      keys.push(`${requests} ${keys.length}`);
      await putPatiently(own, keys.at(-1));
      await sleep(50);
    }
    while (!keys.every(key => heard.has(key))) await sleep(10);
  }
  assert.equal(await cluster.connect().get(`${cluster.prefix}leased`).string(), '1', 'a key whose lease is kept alive');
  await assert.rejects(async () => cluster.connect().get('foreign'), EtcdPermissionDeniedError, 'a get of a foreign key');
}

module.exports = { Cluster, OPTIONS, JUDGES: { 'auth-rights': rights, 'auth-expiry': expiry, 'auth-failover': failover } };
