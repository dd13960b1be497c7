/** Packs the orders of the queue, one after the other. Start as many as you like. */
import { setTimeout as pack } from 'node:timers/promises';
import { connect, LockEndedError } from 'quorate/client';
import { queue } from 'quorate/recipes';

const etcd = connect(process.env.ETCD ?? 'http://127.0.0.1:2379');
const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stop.abort());

try {
  for await (const order of queue(etcd, 'orders').items({ ttlSeconds: 5, signal: stop.signal })) {
    console.log(`packs ${order.text()}`);
    try {
      await pack(100, undefined, { signal: order.signal });
      // Both happen in one moment, so an order cannot be packed twice, or be packed and forgotten.
      await order.done(etcd.at(`packed/${order.text()}`).put(new Date().toISOString()));
    } catch (cause) {
      // The network was cut for so long that somebody else packs it.
      if (!(order.signal.aborted || cause instanceof LockEndedError)) throw cause;
    }
  }
} catch (cause) {
  if (!stop.signal.aborted) throw cause;
}
await etcd.close();
console.log('goes home');
