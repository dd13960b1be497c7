// Proves: of many processes, one does what is due, another one takes over, and missed times are run once or skipped.
import { deepEqual, equal, match, ok, rejects, throws } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Channel } from '../../client/channel/channel.js';
import { ObservedChannel } from '../../client/fixtures/observed-channel.js';
import { connect, Etcd } from '../../client/index.js';
import { briefSeconds, startTestedClient } from '../../host/fixtures/member.js';
import { Relay } from '../../testing/relay.js';
import { untilThere } from '../fixtures/until-there.js';
import { type ScheduledRun, schedule, topic } from '../index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });

const often = { everySeconds: 0.02 };

/** Work that remembers its runs. */
class Log extends EventEmitter {
  readonly runs: { readonly by: string; readonly dueMs: number }[] = [];

  readonly by =
    (name: string) =>
    ({ due }: ScheduledRun) => {
      this.runs.push({ by: name, dueMs: due.getTime() });
      this.emit(name);
    };
}

test('one of many does what is due, and others take over when it stops or is cut off', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, { ...access, dialTimeoutMs: 200 });
  const log = new Log();
  // With `run`, the last run before the cut may be done again.
  const missed = 'skip';
  const first = schedule(etcd, 'shared', often, log.by('first'), { missed });
  await once(log, 'first');
  const second = schedule(behind, 'shared', often, log.by('second'), { missed, ttlSeconds: briefSeconds });
  await first.stop();
  await once(log, 'second');
  await using _third = schedule(etcd, 'shared', often, log.by('third'), { missed });
  relay.stick();
  await once(log, 'third');
  relay.unstick();
  await second.stop();
  const order = log.runs.map(({ by }) => by);
  deepEqual([...new Set(order)], ['first', 'second', 'third']);
  // No turn comes back, and no time is run twice.
  deepEqual(order, order.toSorted());
  ok(log.runs.every(({ dueMs }, i) => dueMs > (log.runs[i - 1]?.dueMs ?? 0)));
});

test('a process that has not heard of its loss does nothing that another one does', async () => {
  let isDeaf = false;
  const channel = new ObservedChannel(
    new Channel({ ...access, ...access.auth, endpoints: member.clientUrl }),
    () => {},
    (response) => !(isDeaf && 'watchId' in response),
  );
  await using deaf = new Etcd(channel);
  const log = new Log();
  const missed = 'skip';
  await using _first = schedule(deaf, 'deaf', often, log.by('first'), { missed });
  await once(log, 'first');
  await using _second = schedule(etcd, 'deaf', often, log.by('second'), { missed });
  await untilThere(etcd, 'deaf/leader/', 2);
  isDeaf = true;
  const leader = await etcd.election('deaf/leader').leader();
  await etcd.delete(leader?.keyBytes ?? '');
  for (let i = 0; i < 5; i++) await once(log, 'second');
  const order = log.runs.map(({ by }) => by);
  deepEqual(order, order.toSorted());
});

test('missed times are run once, or skipped', async () => {
  const yesterday = new Date(Date.now() - 86_400_000).toISOString();
  for (const missed of ['run', 'skip'] as const) {
    await etcd.put(`${missed}/last`, yesterday);
    const log = new Log();
    const startMs = Date.now();
    const minutely = schedule(etcd, missed, '* * * * *', log.by('minutely'), { missed });
    // Began later, so by its first run the other one has begun too.
    if (missed === 'run') await once(log, 'minutely');
    const later = schedule(etcd, `${missed}-later`, often, log.by('later'));
    await once(log, 'later');
    await Promise.all([minutely.stop(), later.stop()]);
    const timeout = log.runs.filter(({ by, dueMs }) => by === 'minutely' && dueMs < startMs);
    equal(timeout.length, missed === 'run' ? 1 : 0);
  }
});

test('work that throws is reported, and comes again', async () => {
  let runs = 0;
  const work = () => {
    throw new Error(`run ${++runs}`);
  };
  await using failing = schedule(etcd, 'failing', often, work);
  // Without a listener, an error ends the process, also between those that are looked at.
  failing.on('error', () => {});
  for (const run of [1, 2]) {
    const [cause, failed] = await once(failing, 'error');
    ok(failed.due instanceof Date);
    equal(cause.message, `run ${run}`);
  }
});

test('the end of a schedule is reported without a run', async () => {
  await using ended = schedule(etcd, 'ended', often, () => {}, { ttlSeconds: 1e10 });
  const [cause, run] = await once(ended, 'error');
  deepEqual([/too large/.test(cause.message), run], [true, undefined]);
});

test('a schedule that makes no sense is refused at once', () => {
  throws(() => schedule(etcd, 'wrong', 'daily', () => {}), /'daily' must have five fields/);
  throws(() => schedule(etcd, 'wrong', { everySeconds: 0 }, () => {}), /everySeconds/);
});

test('a process that was paused for longer than its lease does not start the run that it waited for', async () => {
  const program = `
    import { connect } from '${new URL('../../client/index.js', import.meta.url)}';
    import { schedule } from '${new URL('../index.js', import.meta.url)}';
    let hasPaused = false;
    const pause = () => (hasPaused ||= Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3500));
    const work = ({ due, signal }) =>
      hasPaused ? process.exit(signal.aborted ? 1 : 0) : setTimeout(setImmediate, due.getTime() + 980 - Date.now(), pause);
    const etcd = connect('${member.clientUrl}', ${JSON.stringify(access)});
    schedule(etcd, 'paused', { everySeconds: 1 }, work, { ttlSeconds: 3 });`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], { stdio: 'inherit', timeout: 60_000 });
  deepEqual(await once(child, 'exit'), [0, null]);
});

test('stopping aborts the running job, whose run then counts as missed', async () => {
  for (const name of ['stop', 'signal']) {
    const [log, abort] = [new Log(), new AbortController()];
    const work = async (run: ScheduledRun) => {
      log.by('started')(run);
      await once(log, 'never', { signal: run.signal }).finally(() => log.emit('aborted'));
    };
    const stopped = schedule(etcd, name, often, work, { signal: abort.signal });
    await once(log, 'started');
    await Promise.all([once(log, 'aborted'), name === 'stop' ? stopped.stop() : abort.abort()]);
    await using _next = schedule(etcd, name, often, log.by('next'));
    await once(log, 'next');
    equal(log.runs[1]?.dueMs, log.runs[0]?.dueMs);
  }
});

test('a run that returns after a stop counts as missed, unless it has ignored its signal', async () => {
  for (const heedsSignal of [true, false]) {
    const [log, name] = [new Log(), `returns-${heedsSignal}`];
    const stopped = schedule(etcd, name, often, async (run) => {
      log.by('started')(run);
      await (heedsSignal ? once(run.signal, 'abort') : once(log, 'finish'));
    });
    await once(log, 'started');
    await Promise.all([stopped.stop(), log.emit('finish')]);
    await using _next = schedule(etcd, name, often, log.by('next'));
    await once(log, 'next');
    equal(log.runs[1]?.dueMs === log.runs[0]?.dueMs, heedsSignal);
  }
});

test('a run that falls into a failover takes place, although missed runs are skipped', async () => {
  const log = new Log();
  const predecessor = await etcd.election('failover/leader').campaign('');
  await using _ = schedule(etcd, 'failover', often, log.by('standby'), { missed: 'skip' });
  await untilThere(etcd, 'failover/leader/', 2);
  await sleep(50);
  const resignedMs = Date.now();
  await Promise.all([once(log, 'standby'), predecessor.resign()]);
  ok((log.runs[0]?.dueMs ?? Number.NaN) < resignedMs);
});

test('a stored time or position that is invalid is reported with its key', async () => {
  const app = etcd.namespace('app/');
  await app.put('invalid/last', 'soon');
  await using invalid = schedule(app, 'invalid', often, () => {});
  match((await once(invalid, 'error'))[0].message, /'app\/invalid\/last' must hold a time, not "soon"/);
  await app.put('news/readers/mail', 'soon');
  await rejects(topic(app, 'news').subscribe({ name: 'mail' }), /'app\/news\/readers\/mail' must hold a revision/);
});
