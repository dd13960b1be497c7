/** Workloads of plain calls, watches and leases. */
import { text } from '../../../base/bytes.js';
import { WatchCompactedError } from '../../../client/index.js';
import { LeaseKeepAliveRequest } from '../../../gen/api.js';
import { decode } from '../../../wire/proto/table-codec.js';
import { findMisreport, type Outcome, outcomeOf, untilApplied, type Workload } from '../applications.js';
import { busyPrograms } from '../client-styles.js';
import { leaseTrustChecker } from '../lease-trust.js';
import { sleep } from '../runtime.js';

/** The longest election that a lease of 10 s survives if the leader fails just when its renewal is due. */
const electionMsMax = 4500;

export const leases: Workload = (run) => {
  const { conditions, deployment } = run;
  const checkTrust = leaseTrustChecker(run);
  for (const application of run.all)
    for (const ttlSeconds of [3, 10])
      run.loop(application, 'a lease', async (etcd) => {
        const [startedMs, isPreFault] = [run.nowMs, conditions.faults === 0];
        const lease = await etcd.lease(ttlSeconds);
        const { id, signal } = lease;
        while (!signal.aborted && !run.isEnding) {
          checkTrust(lease);
          const isAwake = run.nowMs > application.program.pausedUntilMs + 1;
          run.check('leaseAborts', !isAwake || !deployment.model.revoked.has(id), `lease ${id} has expired`);
          await sleep(100);
        }
        const isGuaranteed = isPreFault && conditions.kind !== 'mixed' && conditions.leaderlessMsMax < electionMsMax;
        run.check('leaseSurvives', !signal.aborted || ttlSeconds < 10 || !isGuaranteed, `${signal.reason}`);
        const { length } = deployment.requests.filter(
          ({ method, message }) => method === 'LeaseKeepAlive' && decode(LeaseKeepAliveRequest, message).ID === id,
        );
        const due = (3 * (run.nowMs - startedMs)) / (1000 * ttlSeconds);
        const allowed = due + 1 + 6 * conditions.faults + conditions.retries;
        run.check('renewalLoad', length <= allowed, `${length} renewals were sent where ${Math.floor(due)} were due`);
      });
};

export const calls: Workload = (run) => {
  const { conditions, deployment } = run;
  const outcomes: Outcome[] = [];
  let inFlight = 0;
  async function checkCall(key: string, copies: number, call: Promise<unknown>): Promise<Outcome> {
    const [startedMs, from, { retries }] = [run.nowMs, deployment.requests.length, conditions];
    inFlight++;
    const outcome = await outcomeOf(call);
    inFlight--;
    const isGuaranteed = conditions.kind === 'single' && startedMs - conditions.lastUnstableMs >= 3000;
    run.check('callsMove', outcome === 'applied' || !isGuaranteed, `a call made at ${startedMs} ms has failed`);
    const method = copies === 1 ? 'Put' : 'Range';
    const sent = deployment.requests.slice(from).filter((it) => it.method === method && text(it.message).includes(key));
    run.check('callLoad', sent.length <= copies + conditions.retries - retries, `${key} was sent ${sent.length} times`);
    return outcome;
  }
  run.start(run.all[0], async (etcd) => {
    for (let at = 0; !run.isEnding; at++, await sleep(600)) {
      const [key, absent, { revision }] = [`calls/${at};`, `absent/${at};`, deployment.model.store];
      outcomes[at] = 'unknown';
      deployment.spawn(async () => {
        outcomes[at] = await checkCall(key, 1, etcd.put(key, ''));
      });
      const read = async () => run.check('readsCurrent', (await etcd.list(absent)).revision >= revision, absent);
      deployment.spawn(() => checkCall(absent, 2, read()));
    }
  });
  run.eventually('progress', () => inFlight > 0 && `${inFlight} calls are open`);
  run.eventually('writeOutcome', () => findMisreport(outcomes, (at) => run.changes(`calls/${at};`).length));
};

export const updates: Workload = (run) => {
  const outcomes: Outcome[] = [];
  for (const application of run.all.slice(1))
    run.loop(application, 'an update', async (etcd) => {
      const at = outcomes.push('unknown') - 1;
      outcomes[at] = await outcomeOf(etcd.update('list', (old) => `${old?.text() ?? ''}[${at}]`, run.randomLimits()));
    });
  const copiesOf = (at: number) => (run.keysIn('list')[0]?.value ?? '').split(`[${at}]`).length - 1;
  run.eventually('writeOutcome', () => findMisreport(outcomes, copiesOf));
};

export const watches: Workload = (run) => {
  const [writer, watcher, mirrorer] = run.all;
  const prefix = 'watched/';
  run.loop(writer, 'a writer', (etcd) => {
    const [one, other] = [etcd.at(`${prefix}a${run.random.below(3)}`), etcd.at(`${prefix}b`)];
    const now = `${Math.round(run.nowMs)}`;
    return etcd
      .txn()
      .then(run.random.oneIn(4) ? one.delete() : one.put(now), other.put(now))
      .commit();
  });
  let delivered = 0;
  run.start(watcher, async (etcd) => {
    for (let revision = 1; ;) {
      try {
        for await (const change of etcd.watch({ prefix }, { revision })) {
          const { key, main } = run.changes(prefix)[delivered++] ?? {};
          run.check(
            'watchOrder',
            change.key === key && change.revision === main,
            `${change.revision} came for ${main}`,
          );
        }
        return;
      } catch (cause) {
        if (!(cause instanceof WatchCompactedError)) throw cause;
        revision = cause.revision;
        delivered = run.changes(prefix).filter(({ main }) => main < revision).length;
      }
    }
  });
  run.deployment.spawn(async () => {
    const committed: number[] = [];
    for (; run.conditions.kind === 'single' && !run.isEnding; await sleep(1000)) {
      committed.push(run.changes(prefix).length);
      const seconds =
        (run.deployment.model.store.compacted > 0 ? 45 : 14) + (busyPrograms.has(watcher.program) ? 4 : 0);
      run.check('watchesMove', delivered >= (committed.at(-1 - seconds) ?? 0), `change ${delivered} is missing`);
    }
  });
  run.eventually('watchOrder', () => delivered < run.changes(prefix).length && `change ${delivered} is missing`);
  run.start(mirrorer, async (etcd) => {
    const mirror = etcd.mirror({ prefix }).on('error', (cause) => run.deployment.fail(cause));
    await untilApplied(() => mirror.ready);
    run.eventually('mirror', () => {
      const stored = run.keysIn(prefix);
      const isEqual = stored.length === mirror.size && stored.every((it) => mirror.get(it.key)?.text() === it.value);
      return !isEqual && 'it differs';
    });
  });
};
