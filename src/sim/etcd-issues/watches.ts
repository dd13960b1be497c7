/** etcd issues about what a watch receives: lost or duplicated events, and premature progress notifications. */

import { utf8 } from '../../base/bytes.js';
import { stalledMsMax } from '../../mvcc/pins.js';
import type { Watcher } from '../../mvcc/watch/watcher.js';
import { assert } from '../checkers/checker.js';
import { op } from '../clients/random-client.js';
import { WatchClient } from '../clients/watch-client.js';
import type { SimHost } from '../machine/host.js';
import type { EtcdIssue } from '../runs/scenario.js';
import type { ScriptedCluster } from '../runs/scripted-cluster.js';

const everyKey = { key: '', end: '' };
const watchPath = '/etcdserverpb.Watch/Watch';

/** Opens a watch on a call that the script controls, so that it can inspect the responses and stop reading them. */
function openRawWatch(cluster: ScriptedCluster, host: SimHost, startRevision: number) {
  const watch = new WatchClient(cluster.checker, everyKey, startRevision);
  const call = host.call(watchPath);
  cluster.enter(host, () => watch.open(host, call));
  return { watch, call };
}

/** Collects every watcher that the process creates from now on. */
function collectWatchers({ assembled: { hub } }: SimHost): Watcher[] {
  const watchers: Watcher[] = [];
  const { watch } = hub;
  hub.watch = (stream, spec) => {
    const watched = watch.call(hub, stream, spec);
    if (watched.ok) watchers.push(watched.watcher);
    return watched;
  };
  return watchers;
}

/** Cuts a member off and restores it from a snapshot, while a watch on it stays open. */
async function watchAcrossSnapshot(cluster: ScriptedCluster): Promise<void> {
  const { follower } = cluster;
  const watch = cluster.clientOf(follower).watch();
  await cluster.settle();
  await cluster.write(cluster.leader, 5);
  await cluster.settle();
  await cluster.fallBehind(follower);
  const { received } = cluster.checker;
  cluster.network.openAll();
  await cluster.settle();
  assert(cluster.checker.received > received, () => 'no snapshot was needed');
  assert(watch.events === 85, () => `${watch.events} events of 85`);
}

/** A client knows a new revision from other members, and watches from there on a member that is behind. */
async function watchAhead(cluster: ScriptedCluster): Promise<void> {
  const { follower } = cluster;
  const host = cluster.hostOf(follower);
  await cluster.fallBehind(follower);
  const startRevision = cluster.checker.revision + 10;
  const { watch, call } = openRawWatch(cluster, host, startRevision);
  // Long enough for idle watches to receive progress notifications.
  await cluster.run(12_000);
  cluster.network.openAll();
  await cluster.settle();
  await cluster.run(12_000);
  // The first response confirms the watch.
  assert(call.sent.length === 1, () => `${call.sent.length - 1} answers before revision ${startRevision}`);
  await cluster.write(cluster.leader, 15);
  await cluster.settle();
  watch.poll();
  assert(watch.events === 6, () => `${watch.events} events of 6`);
}

export const watches: readonly EtcdIssue[] = [
  {
    issue: 8411,
    name: 'a watch receives the events that its member got through a snapshot',
    play: watchAcrossSnapshot,
    fault({ assembled: { hub } }) {
      hub.restored = () => {};
    },
    violation: /events from 7 to 86: found , wanted k0/,
  },
  {
    issue: 15220,
    name: 'requested progress is reported after all events up to it',
    cluster: { size: 1 },
    fault({ assembled: { hub } }) {
      hub.areAllCurrent = () => true;
    },
    violation: /events from 2 to 21: found , wanted k0/,
    async play(cluster) {
      const host = cluster.hostOf(cluster.leader);
      await cluster.write(cluster.leader, 20);
      const { watch, call } = openRawWatch(cluster, host, 2);
      // The request arrives in the same turn as the watch, which has not read its history yet.
      cluster.enter(host, () => watch.requestProgress());
      await cluster.settle();
      watch.poll();
      assert(watch.caughtUp, () => 'the watch has not received all events');
      const responses = call.sent.length;
      cluster.enter(host, () => watch.requestProgress());
      await cluster.until(() => call.sent.length > responses, 'progress after the watch has received all events');
      watch.poll();
    },
  },
  {
    issue: 15271,
    name: 'a watch receives no event twice when a snapshot restores its member',
    play: watchAcrossSnapshot,
    /** The position of a synced watcher is not recorded, so the watcher starts again at its first revision. */
    fault(host) {
      const watchers = collectWatchers(host);
      const { hub, store } = host.assembled;
      const { restored } = hub;
      hub.restored = () => {
        restored.call(hub);
        for (const watcher of watchers) watcher.next = Math.max(watcher.startRevision, store.compactedRevision, 2);
      };
    },
    violation: /events from 7 to 86: found k0=v0 2\/2\/1/,
  },
  {
    issue: 17247,
    name: 'the events of a transaction are sent once, whether the watch is synced or catches up',
    cluster: { size: 1 },
    /** Reads every value twice, except for the first of each transaction. */
    fault({ values }) {
      const { scan } = values;
      values.scan = (main, sub, end, visit) =>
        scan.call(values, main, sub, end, (...value) => visit(...value) && (value[1] === 0 || visit(...value)));
    },
    violation: /events from .* found a=0 .*, b=0 .*, b=0 .*, wanted/,
    async play(cluster) {
      const client = cluster.clientOf(cluster.leader);
      for (let round = 0; round < 10; round++) {
        const put = (key: string) => op('requestPut', { key: utf8(key), value: utf8(`${round}`) });
        client.kv.txn({ success: [put('a'), put('b'), put('c')] });
        // Some watches receive the transaction as it happens, others read it from the store.
        client.watch(round % 2 === 0 ? 0 : 1 + cluster.random.below(cluster.checker.revision));
        await cluster.run(cluster.random.below(5));
      }
      await cluster.settle();
    },
  },
  {
    issue: 17529,
    name: 'a slow watch is told that its history was compacted',
    cluster: { size: 1 },
    /** Marks a compacted watcher as synced, instead of canceling it, once its full stream drains. */
    fault({ assembled: { hub, store } }) {
      const { drained } = hub;
      hub.drained = (stream) => {
        for (let { first: watcher } = stream.parked; watcher !== undefined; watcher = watcher.after)
          if (watcher.next < store.compactedRevision) watcher.next = store.revision + 1;
        drained.call(hub, stream);
      };
    },
    violation: /events from 7 to 27: found k0=v0 2\/27/,
    async play(cluster) {
      const { leader } = cluster;
      const host = cluster.hostOf(leader);
      await cluster.write(leader, 5);
      const { watch, call } = openRawWatch(cluster, host, 2);
      await cluster.settle();
      watch.poll();
      call.writable = false;
      await cluster.write(leader, 20);
      cluster.clientOf(leader).kv.compact(cluster.checker.revision - 2, true);
      await cluster.awaitResponses();
      await cluster.run(stalledMsMax + 1000);
      cluster.enter(host, () => call.drain());
      await cluster.write(leader, 1);
      await cluster.settle();
      watch.poll();
      assert(watch.compactions === 1, () => 'the watch was not told that events were compacted');
    },
  },
  {
    issue: 20221,
    name: 'a watch from a future revision receives no progress before that revision',
    fault({ assembled: { hub } }) {
      hub.isCurrent = ({ state }) => state === 'synced';
    },
    violation: /answers before revision/,
    play: watchAhead,
  },
  {
    issue: 20221,
    name: 'a watch from a future revision receives no older event after a snapshot',
    /** After the snapshot, the watcher continues from the newest revision that the member had before. */
    fault(host) {
      const watchers = collectWatchers(host);
      const { hub, store } = host.assembled;
      const { restored } = hub;
      let newest = 0;
      host.assembled.restorer.addListener({
        restoreStarted: () => {
          newest = store.revision;
        },
        restoreEnded() {},
      });
      hub.restored = () => {
        for (const watcher of watchers) watcher.next = Math.min(watcher.next, newest + 1);
        restored.call(hub);
      };
    },
    violation: /answers before revision/,
    play: watchAhead,
  },
];
