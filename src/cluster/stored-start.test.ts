// Proves: an ordinary restart asks nobody, another cluster's directory is rejected, and a restored member starts only
// once a majority could have told it that it has already run.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterId, MemberId } from '../base/ids.js';
import type { Member } from './member.js';
import {
  decideStoredStart,
  listensForCallers,
  objectingCallers,
  type PeerReport,
  peersToAsk,
  type StoredStart,
} from './stored-start.js';

const memberAt = (host: string, id: number): Member => ({
  id: BigInt(id) as MemberId,
  name: host,
  peerUrls: [`http://${host}:2380`],
  clientUrls: [],
  isLearner: false,
});
const [a, b, c] = [memberAt('a', 1), memberAt('b', 2), memberAt('c', 3)];
const [ours, other] = [7n as ClusterId, 8n as ClusterId];
const restart: StoredStart = {
  clusterId: ours,
  memberId: a.id,
  stored: [a, b, c],
  configured: [a, b, c],
  advertisePeerUrls: a.peerUrls,
  isRestored: false,
};
const restored = { ...restart, isRestored: true };

const running = (id: ClusterId, members = [a, b, c]): PeerReport => ({ kind: 'running', cluster: { id, members } });
const waiting = (clusterId: ClusterId): PeerReport => ({ kind: 'restored', clusterId });
const empty: PeerReport = { kind: 'empty' };

/** Decides by the reports of `b` and `c`. */
const decide = (start: StoredStart, ...reports: PeerReport[]) =>
  decideStoredStart(start, new Map(reports.map((report, i) => [i === 0 ? b : c, report]))).kind;

test('a restart asks nobody if the directory has one of the peers that the flags name', () => {
  deepEqual(peersToAsk(restart), []);
  deepEqual(peersToAsk({ ...restart, stored: [a, b, memberAt('d', 4)] }), []);
  deepEqual(peersToAsk({ ...restart, configured: [a] }), []);
  deepEqual(peersToAsk({ ...restart, stored: [a], configured: [memberAt('localhost', 1)] }), []);
  equal(decide(restart), 'start');
});

test('a directory from elsewhere is rejected if one peer has a member of another cluster at this address', () => {
  for (const stored of [[memberAt('localhost', 1)], [memberAt('x', 1), memberAt('y', 5), memberAt('z', 6)]]) {
    const start = { ...restart, stored };
    deepEqual(peersToAsk(start), [b, c]);
    equal(decide(start, running(other)), 'otherCluster');
    equal(decide(start, running(other, [b, c])), 'start');
    equal(decide(start, running(ours)), 'start');
  }
});

test('a sole directory from elsewhere waits until one of the peers runs, or all have responded', () => {
  const start = { ...restart, stored: [memberAt('localhost', 1)] };
  const decideBy = (...reports: PeerReport[]) => decide(start, ...reports);
  deepEqual([decideBy(), decideBy(empty), decideBy(empty, empty)], ['wait', 'wait', 'start']);
  equal(decide({ ...restart, stored: [a] }), 'start', 'a member that was forced alone keeps its old flags');
  equal(decide({ ...restart, stored: [memberAt('x', 1), memberAt('y', 5)] }), 'start', 'a whole cluster has moved');
});

test('only a quorum of the old cluster stops a member that has run alone', () => {
  const start = { ...restart, stored: [a] };
  equal(decide(start, running(other)), 'start');
  equal(decide(start, running(other), running(other)), 'otherCluster');
});

test('a restored directory must list a majority of the configured members', () => {
  const [d, e, bare] = [memberAt('d', 4), memberAt('e', 5), memberAt('localhost', 1)];
  for (const stored of [[a], [bare], [a, d, e]])
    for (const reports of [[], [running(other)], [waiting(ours), waiting(ours)], [empty, empty]])
      equal(decide({ ...restored, stored }, ...reports), 'restoredApart');
  equal(decide({ ...restored, stored: [a], configured: [a, b] }), 'restoredApart');
  equal(decide({ ...restored, stored: [a, b], configured: [a, b, c, d] }), 'restoredApart');
  equal(decide({ ...restored, stored: [a] }, running(other), running(other)), 'otherCluster');

  equal(decide({ ...restored, stored: [bare], configured: [a] }), 'start');
  equal(decide({ ...restored, stored: [a], configured: [] }), 'start', 'discovery');
  equal(decide({ ...restored, configured: [a] }, waiting(ours)), 'start', 'kubeadm');
  equal(decide({ ...restored, configured: [a, b, d] }, waiting(ours)), 'start', 'a member was replaced');
  const configured = [a, { ...d, name: 'b' }, { ...e, name: 'c' }];
  equal(decide({ ...restored, configured }, waiting(ours)), 'start', 'the peers have moved');
});

test('a sole member that is restored, or is from elsewhere, is stopped by two callers', () => {
  const [alone, foreign] = [
    { ...restored, stored: [a] },
    { ...restart, stored: [memberAt('x', 1)] },
  ];
  deepEqual([alone, foreign, restored, { ...restart, stored: [a] }].map(listensForCallers), [true, true, false, false]);
  const count = (start: StoredStart, clusterId: ClusterId, members = [b, c]) =>
    objectingCallers(
      start,
      members.map((member) => ({ ...member, clusterId })),
    ).length;
  deepEqual([count(alone, other), count(alone, ours), count(alone, other, [b])], [2, 2, 0]);
  deepEqual([count(foreign, other), count(foreign, ours)], [2, 0]);
});

test('a restored member waits for a majority from the same backup', () => {
  equal(decide(restored), 'wait');
  equal(decide(restored, waiting(other), running(other)), 'wait');
  equal(decide(restored, waiting(ours)), 'start');
  equal(decide(restored, running(other), running(ours)), 'start');
  equal(decide(restored, running(other), running(other)), 'otherCluster');
});

test('peers without data count only if all peers respond', () => {
  equal(decide(restored, empty), 'wait');
  equal(decide(restored, empty, running(other)), 'wait');
  equal(decide(restored, empty, empty), 'start');
});

test('a member that has run since the restore is rejected', () => {
  const members = [{ ...a, clientUrls: ['http://a:2379'] }, b, c];
  equal(decide(restored, waiting(ours), running(ours, members)), 'restoredTwice');
  equal(decide({ ...restart, stored: [a] }, running(ours, members)), 'start');
});
