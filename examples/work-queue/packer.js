/** Packs the orders of the queue, one after the other. Start as many as you like. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'quorate/client';
import { queue } from 'quorate/recipes';

const etcd = connect(process.env.ETCD ?? 'http://127.0.0.1:2379');

async function pack(order) {
  console.log(`packs ${order.text()}`);
  await sleep(100, undefined, { signal: order.signal });
  // Both happen in one moment, so an order cannot be packed twice, or be packed and forgotten.
  await order.done(etcd.at(`packed/${order.text()}`).put(new Date().toISOString()));
}

const worker = queue(etcd, 'orders').work(pack, { ttlSeconds: 5 });
await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
await worker.close();
await etcd.close();
console.log('goes home');
