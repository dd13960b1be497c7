/** A workload of watches that overlap behind one proxy. */
import { outcomeOf, type Workload } from '../applications.js';
import { CheckedWatch, type WatchSpec } from '../checked-watch.js';
import { emulateEtcdOrder } from '../etcd-order.js';
import { sleep } from '../runtime.js';

const keys = ['shared/a/1', 'shared/a/2', 'shared/b', 'shared/quiet'];
const ranges = ['shared/', 'shared/a/', ...keys];
const eventDelayMsMax = 300;
const progressDelayMsMax = 1000;

export const sharedWatches: Workload = (run) => {
  const { deployment, random, conditions } = run;
  const { members } = deployment;
  emulateEtcdOrder(deployment);
  const voters = members.slice(0, members.length - 1 + (members.length % 2));
  // Use one client, because the proxy shares watches only among clients with the same token.
  const { etcd } = deployment.client([deployment.proxy(voters, { windowBytesMax: random.pick([3000, 1 << 26]) })]);
  const revision = () => deployment.model.store.revision;
  const randomSpec = (): WatchSpec => ({ key: random.pick(ranges), prevKv: random.oneIn(3), noPut: random.oneIn(6) });

  run.loop(run.all[0], 'a writer', async (writer) => {
    for (let left = random.below(5); left > 0; left--, await sleep(random.below(100))) {
      const key = random.pick(keys.slice(0, -1));
      await (random.oneIn(4) ? writer.delete(key) : writer.put(key, 'x'.repeat(random.pick([1, 1, 2000]))));
    }
    if (random.oneIn(8)) await outcomeOf(writer.compact(revision()));
  });

  /** Runs a live watch from the current revision, which reads every response promptly. */
  async function runLiveWatch(spec: WatchSpec): Promise<void> {
    let watch = new CheckedWatch(deployment, etcd, spec);
    let isDone = false;
    run.eventually('watchOrder', () => !isDone && `${spec.key} has not caught up`);
    for (let [dueRevision, wasEnding] = [0, false]; !isDone; await sleep(eventDelayMsMax)) {
      const { state, nextRevision, progressRequestedMs = run.nowMs } = watch;
      const [first] = state === 'running' ? watch.missing : [];
      if (conditions.faults === 0) {
        run.check('watchesApart', state !== 'compacted', `${spec.key} has ended as compacted`);
        run.check('watchesApart', first === undefined || first.main > dueRevision, `${spec.key} lacks ${first?.main}`);
        run.check('watchesApart', run.nowMs - progressRequestedMs < progressDelayMsMax, `${spec.key} gets no progress`);
      }
      dueRevision = revision();
      isDone = wasEnding && state === 'running' && first === undefined && watch.progressRequestedMs === undefined;
      wasEnding = run.isEnding && state === 'running';
      if (state === 'running' && (run.isEnding || random.oneIn(3))) watch.requestProgress();
      if (state !== 'ended' && state !== 'compacted') continue;
      watch.stream.cancel();
      watch = new CheckedWatch(deployment, etcd, { ...spec, startRevision: state === 'ended' ? nextRevision : 0 });
    }
  }

  /** Watches from the past or the future, requests progress at once, and may stop reading for a while. */
  async function runNoisyWatches(): Promise<void> {
    for (; !run.isEnding; await sleep(random.below(200))) {
      const from = () => Math.max(1, revision() + random.pick([-1000, -10, -2, -2, 0, 1, 1, 1000]));
      const watch = new CheckedWatch(deployment, etcd, { ...randomSpec(), startRevision: from() });
      watch.requestProgress();
      for (let more = random.below(3); more > 0; more--) {
        await sleep(random.below(40));
        new CheckedWatch(deployment, watch, { ...randomSpec(), startRevision: from() }).requestProgress();
      }
      if (random.oneIn(4)) watch.stream.pause();
      await sleep(random.below(2000));
      watch.stream.resume();
      watch.requestProgress();
      await sleep(random.below(500));
      watch.stream.cancel();
    }
  }

  for (let count = 0; count < 3; count++) {
    deployment.spawn(() => sleep(random.below(1500)).then(() => runLiveWatch(randomSpec())));
    deployment.spawn(runNoisyWatches);
  }
};
