// Proves: the clocks of learners cannot outvote those of the voters, and a member that has lost the v2 store leaves the
// backup to those that have it.
import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { Counters } from '../../base/metrics/counters.js';
import type { Peers } from '../../member/ports/peers.js';
import { ClockCheck } from '../../member/time/clock-check.js';
import { memberMarker } from '../../v2/marker-leases.js';
import type { BackedUpMember } from './backed-up-member.js';
import { readClocks } from './clocks.js';
import { LiveSource } from './live-source.js';

test('only the clocks of voters decide whether the own one is trusted', async (t) => {
  t.mock.method(performance, 'now', () => 0);
  t.mock.method(Date, 'now', () => 1_800_000_000_000);
  for (const isLearner of [true, false]) {
    const list = [1n, 2n, 3n, 4n, 5n].map((id) => ({ id: id as MemberId, isLearner: isLearner && id > 2n }));
    const peers: Pick<Peers, 'request' | 'activeSinceMs' | 'supports'> = {
      supports: () => true,
      activeSinceMs: (id) => (id === 1n ? undefined : 0),
      request: (id, _request, respond) =>
        respond({ status: 200, body: utf8(JSON.stringify({ nowMs: Date.now() + (id > 2n ? 3_600_000 : 0) })) }),
    };
    const members = { list: () => list };
    const clockCheck = new ClockCheck({ memberId: 1n as MemberId, members, peers, readClocks });
    const deps = { members, peers, clockCheck, confirmingRead: { listeners: new Set() }, counters: new Counters() };
    const source = new LiveSource(deps as unknown as BackedUpMember, () => {});
    await source.survey();
    equal(source.clock.isTrusted, isLearner);
  }
});

test('a member without the v2 store makes no snapshot while another member has the store', async () => {
  const snapshot = (state: string, marked: readonly bigint[]) => {
    const deps = {
      member: { memberId: 1n },
      members: { list: () => ['own', 'other', ''].map((name, at) => ({ id: BigInt(at + 1), name })) },
      leases: new Set(marked.map((id) => memberMarker(id as MemberId))),
      v2: { state },
      confirmingRead: { listeners: new Set() },
      clockCheck: { status: { latestMs: 0 } },
      mode: { current: 'running' },
      alarms: { list: () => [] },
      betweenEntries: { run: (then: () => void) => then() },
      beginDump: () => ({ index: 7, onAborted() {}, plan: () => true }),
    };
    return new LiveSource(deps as unknown as BackedUpMember, () => {}).openSnapshot();
  };
  await rejects(snapshot('lost', [2n]), /lacks the v2 store/);
  equal((await snapshot('open', [1n, 2n])).index, 7);
  equal((await snapshot('lost', [1n, 3n])).index, 7, 'a member that has never started has no store');
});
