// `node crowd.mjs` does many things at once, where a runtime would warn of too many listeners or of an odd timer.
// Prints "ok".
import { equal, rejects } from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { startMember } from 'quorate';
import { connect } from 'quorate/client';
import * as recipes from 'quorate/recipes';
import { testMember } from 'quorate/testing';

/** Runtimes warn of more than 10 listeners. */
const crowd = 30;
const times = (work, count = crowd) => Promise.all(Array.from({ length: count }, (_, at) => work(at)));
/** A timer holds at most 2^31 ms, which is less than 25 days. */
const monthSeconds = 30 * 24 * 3600;

const member = await testMember();
const etcd = connect(member.url);
const lease = await etcd.lease(600);

/** All calls of a scenario share one signal, as those of a server share the signal of its shutdown. */
const scenarios = {
  async calls(signal) {
    await times((at) => etcd.put(`calls/${at}`, 'a', { signal, lease }));
    await times(() => etcd.get('calls/0', { signal, timeoutMs: 600_000 }));
    await times(
      () => etcd.stm(async (stm) => stm.put(etcd.at('sum'), `${(await stm.get(etcd.at('sum')))?.length}`), { signal }),
      12,
    );
  },
  async outage(signal) {
    const outage = await member.disconnect();
    const calls = times(() => etcd.get('a', { signal, timeoutMs: 600_000 }));
    await rejects(etcd.get('a', { timeoutMs: 200 }));
    await outage.end();
    await calls;
  },
  async watches(signal) {
    const watches = await times(() => etcd.watch('watched', { signal }));
    await Promise.all(watches.map((watch) => watch.ready));
    await etcd.put('watched', 'a');
    await Promise.all(watches.map((watch) => watch.next()));
    for (const watch of watches) watch.close();
  },
  async mirrors(signal) {
    const mirrors = await times(() => etcd.mirror({ prefix: 'mirrored/' }, { signal }));
    const reached = (revision) => times(() => mirrors[0].reached(revision, { signal }));
    await Promise.all(mirrors.map((mirror) => mirror.ready));
    await reached((await etcd.put('mirrored/a', 'a')).revision);
    for (const mirror of mirrors) mirror.close();
  },
  async locks(signal) {
    await times(async () => (await etcd.lock('one', { signal })).release());
    const held = await times((at) => etcd.lock(`many/${at}`, { signal, lease }));
    await times((at) => etcd.put(`guarded/${at}`, 'a', { signal: held[0].signal }));
    await Promise.all(held.map((lock) => lock.release()));
    await times(async (at) => (await etcd.election('chair').campaign(`${at}`, { signal })).resign());
  },
  async semaphores(signal) {
    await times(async () => (await recipes.semaphore(etcd, 'permits', 3).acquire({ signal })).release());
    await times(async (at) =>
      (await recipes.readWriteLock(etcd, 'rw')[at % 5 ? 'read' : 'write']({ signal })).release(),
    );
  },
  async barriers(signal) {
    const barrier = recipes.barrier(etcd, 'gate');
    await barrier.hold();
    const waiting = times(() => barrier.wait({ signal }));
    await barrier.release();
    await waiting;
    await times(async () => (await recipes.doubleBarrier(etcd, 'round', crowd).enter({ signal })).leave({ signal }));
  },
  async queues(signal) {
    const jobs = recipes.queue(etcd, 'jobs');
    const taken = times(async () => (await jobs.take({ signal })).done());
    await times((at) => jobs.add(`${at}`, { signal }));
    await taken;
  },
  async tasks(signal) {
    const squares = recipes.tasks(etcd, 'squares');
    const worker = await squares.work(({ input }) => input * input, { concurrency: crowd });
    await times(async (at) => equal(await (await squares.submit(at, { signal })).result({ signal }), at * at));
    await worker.leave();
  },
  async topics(signal) {
    const news = recipes.topic(etcd, 'news');
    const subscriptions = await times(() => news.subscribe({ signal }));
    await news.publish('a');
    await Promise.all(subscriptions.map(async (messages) => messages.next().then(() => messages.return())));
  },
  async services(signal) {
    const web = recipes.service(etcd, 'web');
    const instances = web.instances();
    const waiting = times(() => instances.waitFor({ signal }));
    const registrations = await times((at) => web.register(`127.0.0.1:${1 + at}`, { signal }));
    await waiting;
    await Promise.all(registrations.map((registration) => registration.leave()));
    instances.close();
  },
  async leaders() {
    const stop = new AbortController();
    const lead = () => stop.abort();
    await times(() => recipes.whileLeading(etcd, 'boss', { signal: stop.signal }, lead));
  },
  async longTimes(signal) {
    const timeoutMs = monthSeconds * 1000;
    await etcd.get('a', { timeoutMs });
    const long = await etcd.lease(12 * monthSeconds);
    await (await etcd.lock('long', { timeoutMs, ttlSeconds: 12 * monthSeconds, signal })).release();
    const later = recipes.queue(etcd, 'later');
    await later.add('a', { delayMs: timeoutMs });
    const yearly = recipes.schedule(etcd, 'yearly', '0 0 29 2 *', () => {});
    const machine = await recipes.fleet(etcd, 'fleet').join('a', () => 1, { everySeconds: monthSeconds });
    await rejects(later.take({ timeoutMs: 300 }));
    await Promise.all([yearly.stop(), machine.leave(), long.revoke()]);
    const patient = connect(member.url, {
      requestTimeoutMs: timeoutMs,
      dialTimeoutMs: timeoutMs,
      keepaliveTimeMs: timeoutMs,
    });
    await patient.get('a');
    await patient.close();
  },
  async clients() {
    const clients = await times(() => connect(member.url));
    await Promise.all(clients.map((client) => client.get('a').then(() => client.close())));
  },
  async members() {
    const members = [
      ...(await times(() => testMember(), 12)),
      ...(await times(() => startMember({ dir: mkdtempSync('data-') }), 12)),
    ];
    await Promise.all(members.map((each) => each.close()));
  },
};

for (const [name, scenario] of Object.entries(scenarios)) {
  const { signal } = new AbortController();
  const onWarning = (warning) => console.error(`in ${name}: ${warning.stack}`);
  process.on('warning', onWarning);
  if (process.env.DEBUG) console.log(name);
  await scenario(signal).catch((cause) => console.error(`${name} failed:`, cause));
  await etcd.get('a');
  const left = getEventListeners(signal, 'abort').length;
  if (left > 1) console.error(`${name} left ${left} listeners on its signal`);
  process.off('warning', onWarning);
}
await etcd.close();
await member.close();
console.log('ok');
