// Proves: whichever members crash, are isolated or get a snapshot, all end with the same v2 store, the same history and
// the same times, and no acknowledged write is missing.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { text } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import type { Random } from '../../base/random.js';
import { MemoryCluster, type TestMember } from '../../server/fixtures/memory-cluster.js';
import { requestV2, serveV2, type V2Response } from '../../server/fixtures/v2-member.js';
import { isV2Error, V2Store } from '../../v2/store.js';

const steps = 60;
/** The nodes and events that a start would find. The records differ, because members write them at different times. */
function recordsOf({ values, assembled }: TestMember): string[] {
  assembled.committer.record();
  const store = new V2Store(values);
  store.load(Number.POSITIVE_INFINITY, { opened: true, applied: 0 });
  const root = store.read('', { recursive: true, sorted: true }, 0);
  ok(!isV2Error(root));
  const events = Array.from({ length: store.index }, (_, i) => store.findPastEvent('', true, i + 1));
  const lines = events.flatMap((event) => (event === undefined || isV2Error(event) ? [] : [text(event.line)]));
  return [text(root.take(Number.POSITIVE_INFINITY)), ...lines];
}

/** The values of these members survive a crash, so the index that belongs to them must, too. */
function crash(member: TestMember): void {
  if (member.assembled.mode.current === 'restoring' || member.localMember.isApplying) return;
  member.assembled.committer.record();
  member.crash();
}

function disturb(few: MemoryCluster, random: Random): void {
  const member = random.pick(few.members);
  if (!member.isUp) return member.restart();
  const up = few.members.filter(({ isUp }) => isUp).length;
  if (few.cut.size > 0) few.heal();
  else if (up === few.members.length && random.below(2) === 0) crash(member);
  else if (up === few.members.length) few.isolate(Number(member.id));
}

test('members agree after faults of all kinds', () => {
  let snapshots = 0;
  forSeeds(4, (random) => {
    const few = new MemoryCluster(3, { servesV2: true, snapshotCount: 15, catchUpEntries: 3 });
    few.untilLeader();
    /** The answers to creations. Their keys are never deleted. */
    const creations = new Map<string, V2Response>();
    const send = (method: string, target: string) =>
      requestV2(serveV2(random.pick(few.members.filter(({ isUp }) => isUp))), method, `/keys${target}`);
    for (let step = 0; step < steps; step++) {
      for (let i = random.below(6); i > 0; i--) {
        const path = `/kept/${step}-${i}`;
        creations.set(path, send('PUT', `${path}?value=${step}`));
        send('PUT', `/d${random.below(3)}/${random.below(3)}?value=${step}&ttl=${1 + random.below(3)}`);
        if (random.below(4) === 0) send('DELETE', `/d${random.below(3)}?recursive=true`);
        send('POST', `/queue?value=${step}`);
      }
      if (random.below(6) === 0) disturb(few, random);
      few.pass(10 * random.below(30));
    }
    few.heal();
    for (const member of few.members) if (!member.isUp) member.restart();
    few.untilLeader();
    // By then, everything with a TTL has expired.
    few.pass(5000);
    few.settle();
    const [first = [], ...others] = few.members.map(recordsOf);
    for (const records of others) deepEqual(records, first);
    const created = [...creations].filter(([, { status }]) => status === 201).map(([path]) => path);
    ok(created.length > steps / 2, `${created.length} keys were created`);
    for (const path of created) ok(first[0]?.includes(`"key":"${path}"`), path);
    equal(new Set(few.members.map(({ assembled }) => assembled.v2.index)).size, 1);
    for (const { assembled, received } of few.members) {
      equal(assembled.v2.nextExpiryMs, Number.POSITIVE_INFINITY);
      snapshots += received.size;
    }
  });
  ok(snapshots > 0, 'some members got a snapshot');
});
