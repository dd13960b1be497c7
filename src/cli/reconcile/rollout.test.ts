// Proves: a rollout is refused exactly if Kubernetes would break the quorum.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { keepsQuorum, limitsUnavailablePods } from './rollout.js';

const cases: [pods: string, replicas: number, isSafe: boolean][] = [
  ['', 3, true],
  ['+', 1, true],
  ['+', 3, true],
  ['+++', 3, true],
  ['-++', 3, false],
  ['+-+', 3, false],
  ['++-', 3, true],
  ['+--', 3, true],
  ['-++', 1, false],
  ['-++', 5, false],
  ['-++++', 5, true],
  ['-++++', 3, false],
  ['-+-++', 5, false],
  ['-+++-', 5, true],
  ['+++--', 3, true],
];

for (const [pods, replicas, isSafe] of cases) {
  test(`pods "${pods}" ${isSafe ? 'can' : 'cannot'} roll to ${replicas}`, () => {
    const ready = Array.from(pods, (pod) => pod === '+');
    equal(keepsQuorum(ready, replicas), isSafe);
  });
}

test('if Kubernetes waits for unready pods, only a scale-down can break the quorum', () => {
  const isSafe = (pods: string, replicas: number) =>
    keepsQuorum(
      Array.from(pods, (pod) => pod === '+'),
      replicas,
      true,
    );
  equal(isSafe('-++', 3), true);
  equal(isSafe('-+-++', 5), true);
  equal(isSafe('-++', 1), false);
  equal(isSafe('--+++', 3), false);
});

test('a limit that Kubernetes may have left behind is not trusted', () => {
  const versions = ['v1.33.1', 'v1.35.3', 'v1.35.4', 'v1.36.0-eks-1', 'v1.37.0+k3s1', undefined];
  const trusted = versions.filter((version) => limitsUnavailablePods({ maxUnavailable: 1, version }));
  equal(trusted.join(), 'v1.33.1,v1.35.3,v1.37.0+k3s1');
  equal(limitsUnavailablePods({ maxUnavailable: undefined, version: 'v1.37.0' }), false);
});
