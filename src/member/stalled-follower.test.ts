// Proves: a follower that cannot store entries is not flooded with the same entries or with snapshots, catches up
// afterwards, and does not count as healthy when it changes the membership.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import { jsonText } from '../base/text/json.js';
import { reportJson } from '../repair/report.js';
import { MemoryCluster, type TestMember } from '../server/fixtures/memory-cluster.js';
import { messageType } from '../wire/raftpb/types.js';
import { type SurveyDeps, surveyPeers } from './peers/survey.js';
import { backgroundContext } from './ports/member-api.js';

function clusterOf(options = {}) {
  const cluster = new MemoryCluster(3, options);
  const leader = cluster.untilLeader();
  cluster.settle();
  const [victim, other] = cluster.members.filter((member) => member !== leader) as [TestMember, TestMember];
  return { cluster, leader, victim, other };
}

test('a new leader sends a stalled follower its entries again only when they have doubled', () => {
  const { cluster, leader, victim, other } = clusterOf();
  victim.isStalled = true;
  leader.assembled.loop.transferLeader(other.id);
  const sent: number[] = [];
  cluster.lose = ({ type, from, to, entries }) => {
    if (type === messageType.app && from === other.id && to === victim.id) sent.push(entries.length);
    return false;
  };
  cluster.until(() => other.localMember.isLeader, 'the transfer');
  for (let i = 0; i < 10; i++, cluster.pass(500)) other.put('key');
  deepEqual(
    sent.filter((count) => count > 0),
    [1, 2, 4, 8],
  );
  victim.isStalled = false;
  cluster.until(() => victim.localMember.revision === 11, 'the follower');
});

test('a follower that refuses snapshots gets one a second, and catches up soon after it has space', () => {
  const { cluster, leader, victim } = clusterOf({ snapshotCount: 20, catchUpEntries: 5 });
  cluster.isolate(Number(victim.id));
  cluster.pass(5000);
  for (let i = 0; i < 100; i++, cluster.pass(20)) leader.put(`key${i}`);
  let rejected = 0;
  cluster.lose = ({ type }) => type === messageType.snap && ++rejected > 0;
  cluster.heal();
  cluster.pass(40_000);
  ok(rejected >= 30 && rejected <= 40, `${rejected} snapshots`);
  cluster.lose = () => false;
  cluster.until(() => victim.localMember.revision === 101, 'the follower', 2000);
});

test('a member whose disk has stalled does not count on itself when it removes another', () => {
  const { cluster, leader, victim, other } = clusterOf();
  for (const { id } of cluster.members) victim.activeSince.set(id, 0);
  victim.isStalled = true;
  leader.put('key');
  cluster.pass(6000);
  const errors: string[] = [];
  victim.assembled.reconfiguration.remove(other.id, {
    context: backgroundContext,
    changed() {},
    failed: (error) => errors.push(error),
  });
  cluster.pass(500);
  deepEqual(errors, ['unhealthy']);
  equal(victim.assembled.repair.describe().isStalled, true);
});

test('no member counts on a follower between two snapshots that fail', () => {
  const { cluster, leader, victim, other } = clusterOf({ snapshotCount: 20, catchUpEntries: 5 });
  cluster.isolate(Number(victim.id));
  cluster.pass(5000);
  for (let i = 0; i < 100; i++, cluster.pass(20)) leader.put(`key${i}`);
  cluster.lose = ({ type }) => type === messageType.snap;
  cluster.heal();
  cluster.pass(20_000);
  cluster.handlePeer = (member, _, onResponse) =>
    onResponse({ status: 200, body: utf8(jsonText(reportJson(member.assembled.repair.describe()))) });
  const errors: string[] = [];
  for (const { assembled, localMember, activeSince } of cluster.members) {
    for (const { id } of cluster.members) activeSince.set(id, 0);
    // Members without a data directory ask nobody.
    const peers: SurveyDeps['peers'] = { request: (...args) => cluster.sendToPeer(localMember.memberId, ...args) };
    assembled.repair.survey = (done) =>
      surveyPeers({ peers, own: localMember, timeoutMs: 500 }, assembled.members.list(), done);
    assembled.reconfiguration.remove(other.id, {
      context: backgroundContext,
      changed() {},
      failed: (error) => errors.push(error),
    });
  }
  cluster.pass(500);
  deepEqual(errors, ['unhealthy', 'unhealthy', 'unhealthy']);
});
