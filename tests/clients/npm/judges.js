// Judges with the npm package etcd3: each does to the servers what programs written with it do.
//
// usage: node judges.js HOST:PORT,... JUDGE [--user NAME [--certificates DIRECTORY] [--token-seconds N]]
//
// Exit status: 0 the servers did what such programs rely on, 1 not (the output says what was expected and what came).
'use strict';
const assert = require('assert').strict;
const { once } = require('events');
const { setTimeout: sleep } = require('timers/promises');
const { parseArgs } = require('util');
const auth = require('./auth');

const PATIENCE_MS = 60000;
const TTL_SECONDS = 2; // the least that a server with default options grants

async function values(client) {
  await client.put('a').value('1');
  await client.put('b').value('2');
  assert.equal(await client.get('a').string(), '1', 'a key that was put');
  assert.equal(await client.get('missing').string(), null, 'a key that was not');
  const replaced = await client.put('a').value('3').getPrevious();
  assert.equal(replaced.value.toString(), '1', 'the previous value of a put');
  await client.put('b').touch();
  assert.equal((await client.get('b').exec()).kvs[0].version, '2', 'the version of a key that was touched');
  assert.deepEqual(await client.getAll().strings(), { a: '3', b: '2' }, 'all keys');
  await client.put('dir/1').value('one');
  await client.put('dir/2').value('two');
  assert.deepEqual(await client.getAll().prefix('dir/').sort('Key', 'Descend').limit(1).keys(), ['dir/2'], 'the last key');
  assert.equal(await client.getAll().prefix('dir/').count(), 2, 'the number of keys with a prefix');
  assert.equal((await client.delete().prefix('dir/')).deleted, '2', 'deleted keys');
  assert.equal(await client.get('dir/1').exists(), false, 'whether a deleted key exists');
}

async function transactions(client) {
  await client.put('a').value('1');
  const swap = (from, to) =>
    client.if('a', 'Value', '==', from).and('b', 'Create', '==', 0)
      .then(client.put('a').value(to)).else(client.get('a')).commit();
  assert.equal((await swap('1', '2')).succeeded, true, 'a transaction whose conditions hold');
  const refused = await swap('1', '3');
  assert.equal(refused.succeeded, false, 'a transaction whose conditions do not hold');
  assert.equal(refused.responses[0].response_range.kvs[0].value.toString(), '2', 'what its other branch reads');
  await Promise.all(Array.from({ length: 10 }, () => client.stm({ retries: 100 }).transact(async stm => {
    await stm.put('sum').value(String(Number(await stm.get('sum').string()) + 1));
  })));
  assert.equal(await client.get('sum').string(), '10', 'a counter that transactions increase');
}

async function watcher(client) {
  const heard = [];
  const watching = await client.watch().prefix('').withPreviousKV().create();
  const note = kind => (kv, previous) => heard.push(`${kind} ${kv.key} ${kv.value} ${previous ? previous.value : '-'}`);
  watching.on('put', note('put')).on('delete', note('delete'));
  const puts = await client.watch().key('a').only('put').create();
  puts.on('data', response => response.events.forEach(event => heard.push(`only ${event.type}`)));
  await client.put('a').value('1');
  await client.put('a').value('2');
  const { header } = await client.delete().key('a');
  while (heard.length < 5) await sleep(10);
  assert.deepEqual(heard.filter(line => !line.startsWith('only')), ['put a 1 -', 'put a 2 1', 'delete a  2'], 'events');
  assert.deepEqual(heard.filter(line => line.startsWith('only')), ['only Put', 'only Put'], 'events without deletions');
  await watching.cancel();
  await puts.cancel();

  const past = client.watch().prefix('').startRevision(header.revision).watcher();
  const [deleted] = await once(past, 'delete');
  assert.equal(deleted.key.toString(), 'a', 'the first event from a past revision on');
  await past.cancel();
}

async function lease(client) {
  const kept = client.lease(TTL_SECONDS);
  await kept.put('kept').value('x');
  const dying = client.lease(TTL_SECONDS, { autoKeepAlive: false });
  const begun = Date.now();
  await dying.put('dying').value('x');
  while (await client.get('dying').exists()) await sleep(50);
  const lived = Date.now() - begun;
  assert(lived >= TTL_SECONDS * 1000, `a lease of ${TTL_SECONDS} s ended after ${lived} ms`);
  await sleep(TTL_SECONDS * 1000);
  assert.equal(await client.get('kept').string(), 'x', 'a key with a lease that is kept alive');
  await kept.revoke();
  assert.equal(await client.get('kept').exists(), false, 'whether a key exists after its lease was revoked');

  const lost = client.lease(TTL_SECONDS);
  const id = await lost.grant();
  const told = once(lost, 'lost');
  await client.leaseClient.leaseRevoke({ ID: id });
  const [error] = await told;
  assert.equal(error.constructor.name, 'EtcdLeaseInvalidError', 'what a client is told whose lease is gone');
}

async function lock(client) {
  let inside = 0;
  let done = 0;
  const work = async () => {
    for (let tries = 0; ; ++tries) {
      try {
        return await client.lock('lock').ttl(TTL_SECONDS).do(async () => {
          assert.equal(++inside, 1, 'contenders that hold the lock');
          await sleep(20);
          --inside;
          ++done;
        });
      } catch (error) { // etcd3 does not wait for a lock
        if (error.constructor.name !== 'EtcdLockFailedError') throw error;
        await sleep(30);
      }
    }
  };
  await Promise.all([work(), work(), work(), work()]);
  assert.equal(done, 4, 'contenders that had the lock');
}

async function election(client) {
  const post = client.election('post', TTL_SECONDS);
  const observer = await post.observe();
  const heard = [];
  observer.on('change', value => heard.push(value));
  const first = post.campaign('first');
  await first.wait();
  // Until the observer has named a leader, etcd3 takes each candidate that it sees for the leader.
  while (heard.at(-1) !== 'first') await sleep(10);
  const second = post.campaign('second');
  const secondIsElected = second.wait(); // a later call would miss the event
  await second.getCampaignKey();
  await first.proclaim('first again');
  while (heard.at(-1) !== 'first again') await sleep(10);
  assert.equal(await post.leader(), 'first again', 'the leader');
  await first.resign();
  await secondIsElected;
  while (heard.at(-1) !== 'second') await sleep(10);
  assert.deepEqual(heard.filter(Boolean), ['first', 'first again', 'second'], 'what an observer hears');
  await observer.cancel();
  await second.resign();
}

const JUDGES = { values, transactions, watcher, lease, lock, election, ...auth.JUDGES };

async function main({ positionals: [endpoints, name], values: options }) {
  setTimeout(() => {
    console.log(`FAILED: ${name} is not done after ${PATIENCE_MS} ms`);
    process.exit(1);
  }, PATIENCE_MS).unref();
  const cluster = new auth.Cluster(endpoints, `npm/${name}/`, options);
  const client = cluster.connect();
  // A namespace is a client whose keys all have that prefix.
  await JUDGES[name](Object.assign(client.namespace(cluster.prefix), { leaseClient: client.leaseClient }), cluster);
  client.close();
}

main(parseArgs({ options: auth.OPTIONS, allowPositionals: true })).then(
  () => process.exit(0),
  error => {
    console.log('FAILED:', error.message, '\n', error.stack);
    process.exit(1);
  });
