// Proves: a follower that cannot store entries is not flooded with the same entries or with snapshots, catches up
// afterwards, and does not count as healthy when it changes the membership.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import { jsonText } from '../base/json.js';
import { MemoryCluster, type TestMember } from '../server/fixtures/memory-cluster.js';
import { messageType } from '../wire/raftpb/types.js';
import { backgroundContext } from './ports/member-api.js';
import { askPeers, reportJson, type SurveyParts } from './repair/survey.js';

function clusterOf(options = {}) {
  const few = new MemoryCluster(3, options);
  const leader = few.untilLed();
  few.settle();
  const [victim, other] = few.members.filter((member) => member !== leader) as [TestMember, TestMember];
  return { few, leader, victim, other };
}

test('a new leader sends a stalled follower its entries again only when they have doubled', () => {
  const { few, leader, victim, other } = clusterOf();
  victim.isStalled = true;
  leader.parts.loop.transferLeader(other.id);
  const sent: number[] = [];
  few.lose = ({ type, from, to, entries }) => {
    if (type === messageType.app && from === other.id && to === victim.id) sent.push(entries.length);
    return false;
  };
  few.until(() => other.replica.isLeader, 'the transfer');
  for (let i = 0; i < 10; i++, few.pass(500)) other.put('key');
  deepEqual(
    sent.filter((count) => count > 0),
    [1, 2, 4, 8],
  );
  victim.isStalled = false;
  few.until(() => victim.replica.revision === 11, 'the follower');
});

test('a follower that refuses snapshots gets one a second, and catches up soon after it has space', () => {
  const { few, leader, victim } = clusterOf({ snapshotCount: 20, catchUpEntries: 5 });
  few.isolate(Number(victim.id));
  few.pass(5000);
  for (let i = 0; i < 100; i++, few.pass(20)) leader.put(`key${i}`);
  let refused = 0;
  few.lose = ({ type }) => type === messageType.snap && ++refused > 0;
  few.heal();
  few.pass(40_000);
  ok(refused >= 30 && refused <= 40, `${refused} snapshots`);
  few.lose = () => false;
  few.until(() => victim.replica.revision === 101, 'the follower', 2000);
});

test('a member whose disk has stalled does not count on itself when it removes another', () => {
  const { few, leader, victim, other } = clusterOf();
  for (const { id } of few.members) victim.activeSince.set(id, 0);
  victim.isStalled = true;
  leader.put('key');
  few.pass(6000);
  const errors: string[] = [];
  victim.parts.reconfiguration.remove(other.id, {
    context: backgroundContext,
    changed() {},
    failed: (error) => errors.push(error),
  });
  few.pass(500);
  deepEqual(errors, ['unhealthy']);
  equal(victim.parts.repair.describe().isStalled, true);
});

test('no member counts on a follower between two snapshots that fail', () => {
  const { few, leader, victim, other } = clusterOf({ snapshotCount: 20, catchUpEntries: 5 });
  few.isolate(Number(victim.id));
  few.pass(5000);
  for (let i = 0; i < 100; i++, few.pass(20)) leader.put(`key${i}`);
  few.lose = ({ type }) => type === messageType.snap;
  few.heal();
  few.pass(20_000);
  few.answer = (member, _, answered) =>
    answered({ status: 200, body: utf8(jsonText(reportJson(member.parts.repair.describe()))) });
  const errors: string[] = [];
  for (const { parts, replica, activeSince } of few.members) {
    for (const { id } of few.members) activeSince.set(id, 0);
    // Members without a data directory ask nobody.
    const peers: SurveyParts['peers'] = { ask: (...asked) => few.ask(replica.memberId, ...asked) };
    parts.repair.survey = (done) => askPeers({ peers, own: replica, timeoutMs: 500 }, parts.members.list(), done);
    parts.reconfiguration.remove(other.id, {
      context: backgroundContext,
      changed() {},
      failed: (error) => errors.push(error),
    });
  }
  few.pass(500);
  deepEqual(errors, ['unhealthy', 'unhealthy', 'unhealthy']);
});
