// Uses the client in all the ways that need something of the runtime: sockets, TLS, timers, streams.
import { connect, EtcdError } from 'quorate-client';

const [url, ca] = process.argv.slice(2);
const etcd = connect(url, ca === undefined ? {} : { tls: { ca } });
const { revision } = await etcd.put('greeting', 'hello');
console.log((await etcd.get('greeting'))?.text());

const watch = etcd.watch({ prefix: 'big/' });
await watch.ready;
await etcd.put('big/one', 'x'.repeat(1_000_000));
for await (const { type, key, pair } of watch) {
  console.log(type, key, pair?.value.length);
  break;
}

const lock = await etcd.lock('jobs/1');
console.log('second holder:', await etcd.tryLock('jobs/1'));
await lock.release();

const lease = await etcd.lease(30);
await etcd.put('here', 'yes', { lease });
await lease.revoke();
console.log('after the lease:', await etcd.get('here'));

const cause = await etcd.get('greeting', { revision: revision + 1000 }).catch((error) => error);
console.log(cause instanceof EtcdError && cause.error);
await etcd.close();
