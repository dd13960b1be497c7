// Proves: under any order of starts, kills, lost volumes and scaling, a standing request restores a member at most once,
// replaces no data, and starts no member on data from before it.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { decideFromVolume, type RestoreRecord, type Step, stepsFor } from './restore-once.js';

test('a standing request restores once', () => {
  let restores = 0;
  forSeeds(2500, (random) => {
    const records: RestoreRecord[] = [];
    const pods = [...'abcde'].map((name) => ({
      name,
      data: random.below(4) === 0 ? 'old' : 'none',
      isMarked: false,
      isRestored: false,
      steps: [] as Step[],
      founders: [] as string[],
    }));
    let size = 3;
    for (let turn = 0; turn < 80; turn++) {
      const pod = pods[random.below(size)] as (typeof pods)[number];
      const event = random.below(12);
      if (event === 0) Object.assign(pod, { data: 'none', isMarked: false, steps: [] });
      else if (event === 1) pod.steps = [];
      else if (event === 2 && records.length > 0) size = 5;
      else if (pod.steps.length > 0) {
        const step = pod.steps.shift();
        equal(pod.data, 'none');
        if (step === 'record') records.push({ member: pod.name, chain: '', bumpRevision: 1, founders: pod.founders });
        if (step === 'mark') Object.assign(pod, { isMarked: true, data: 'joined' });
        if (step !== 'install') continue;
        ok(!pod.isRestored, 'restored twice');
        equal(pod.founders.length, 3, 'restored as a founder of another cluster');
        Object.assign(pod, { isMarked: true, isRestored: true, data: 'restored' });
        restores++;
      } else {
        const decision = decideFromVolume({ hasData: pod.data !== 'none', isMarked: pod.isMarked });
        equal(decision === 'refuse', pod.data === 'old');
        pod.founders = pods.slice(0, size).map(({ name }) => name);
        if (decision === undefined) pod.steps = stepsFor(pod.name, pod.founders, records);
      }
    }
  });
  ok(restores > 4000, `only ${restores} restores`);
});
