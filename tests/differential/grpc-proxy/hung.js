/**
 * Clients go on through the proxy while one member after the other hangs. It keeps its connections, so only missing answers
 * tell.
 *
 * The leases last for a minute, and no ping ends a connection before. So a lease ends only if its renewals wait for the
 * member that hangs.
 */
import { deepEqual, equal } from 'node:assert/strict';
import { Channel } from '../../../dist/client/channel/channel.js';
import { connect, retry } from '../../../dist/client/index.js';
import { leaseService } from '../../../dist/gen/api.js';
import { startCluster } from '../../harness/cluster.js';
import { defer } from '../../harness/scope.js';
import { startProxy } from './proxies.js';

const ttlSeconds = 60;
/** The proxy spreads them over several streams. */
const leases = 10;
/** No call gives up before it is clear that somebody is stuck. */
const patient = { requestTimeoutMs: 120_000, dialTimeoutMs: 120_000 };

export async function hung(t) {
  const cluster = await startCluster(t);
  const proxy = await startProxy(t, 'quorate', {
    endpoint: cluster.members.map(({ endpoint }) => endpoint).join(),
    flags: ['--dial-keepalive-timeout=600s'],
  });
  const client = connect(proxy.endpoint, patient);
  defer(t, () => client.close());
  const renewals = new Renewals(proxy.endpoint);
  defer(t, () => renewals.close());
  const ids = [];
  for (let i = 0; i < leases; i++) ids.push((await client.leases.grant(ttlSeconds)).id);
  for (const id of ids) await client.put(`leased/${id}`, '', { lease: id });
  const watch = client.watch('news');
  await watch.ready;

  for (const [at, member] of cluster.members.entries()) {
    const others = cluster.members.filter((other) => other !== member).map(({ port }) => `127.0.0.1:${port}`);
    const beside = connect(others, patient);
    const text = `member ${at} hangs`;
    member.pause();
    try {
      deepEqual(await renewals.ask(ids), Array(leases).fill(ttlSeconds));
      await retry(() => beside.put('news', text));
      equal((await watch.next()).value.pair.text(), text);
      equal((await client.get('news')).text(), text);
      const lock = await retry(() => client.lock('lock'));
      await lock.release();
    } finally {
      member.resume();
      await beside.close();
    }
    // It takes part again, so that the next one can be stopped.
    await retry(() => client.get('news', { endpoint: `127.0.0.1:${member.port}` }));
  }
  equal(await client.count({ prefix: 'leased/' }), leases);
  console.log(`  ${leases} leases, a watch, reads and locks have outlived the silence of each member`);
  watch.close();
}

/** Renews leases on one stream, as a client does. */
class Renewals {
  #channel;
  #stream;
  #answered = () => {};
  #failed = () => {};

  constructor(endpoint) {
    this.#channel = new Channel({ ...patient, endpoints: endpoint });
    this.#stream = this.#channel.open(leaseService.leaseKeepAlive, {
      message: (answer) => this.#answered(answer),
      ended: (cause) => this.#failed(cause),
    });
  }

  /** Resolves to the seconds that each lease has. */
  ask(ids) {
    const seconds = new Map();
    return new Promise((resolve, reject) => {
      this.#failed = reject;
      this.#answered = ({ ID, TTL }) => {
        seconds.set(ID, TTL);
        if (seconds.size === ids.length) resolve(ids.map((id) => seconds.get(id)));
      };
      for (const ID of ids) this.#stream.send({ ID });
    });
  }

  close() {
    this.#channel.close();
  }
}
