// Proves: without backups too, clocks that differ by over a second are reported, and the finding names the odd ones.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose } from './diagnose.js';
import type { MemberState } from './state.js';
import { parseSamples, type Vitals, vitalsOf } from './vitals.js';

/** Members `a`, `b`, ... whose clocks are ahead by these seconds, and who have all measured each other. */
function cluster(...clocks: number[]): MemberState[] {
  return clocks.map((own, i) => {
    const lines = clocks.flatMap((other, peer) =>
      peer === i ? [] : `quorate_peer_clock_offset_seconds{peer="${peer}"} ${other - own}`,
    );
    const about = { isLearner: false, isStarted: true, endpoint: '', peerUrls: [], responds: true };
    return { ...about, id: `${i}`, name: 'abcde'.charAt(i), vitals: vitalsOf(parseSamples(lines.join('\n'))) };
  });
}

const reported = (members: MemberState[]) =>
  diagnose({ now: 1000, alarms: [], members })
    .filter(({ kind }) => /clock/i.test(kind))
    .map(({ level, kind, values }) => `${level} ${kind} ${values.name}`);

const changed = (members: MemberState[], change: (member: MemberState) => Vitals) =>
  members.map((member) => ({ ...member, vitals: change(member) }));

test('clocks within a second of each other are fine', () => {
  for (const clocks of [[0], [0, 1], [0, 0.5, -0.5]]) deepEqual(reported(cluster(...clocks)), []);
});

test('the members that differ from the most others are named', () => {
  deepEqual(reported(cluster(0, 0, 1.1)), ['risky clockDiffers c']);
  deepEqual(reported(cluster(-60, 0, 0)), ['risky clockDiffers a']);
  deepEqual(reported(cluster(0, 5)), ['risky clockDiffers a, b']);
  deepEqual(reported(cluster(0, 0.7, 1.4)), ['risky clockDiffers a, c']);
  deepEqual(reported(cluster(0, 9, 0, 9, 0)), ['risky clockDiffers b, d']);
});

test('one member that measures is enough, as among members of etcd', () => {
  const onlyB = ({ name, vitals = {} }: MemberState) => (name === 'b' ? vitals : {});
  deepEqual(reported(changed(cluster(0, 0, 5), onlyB)), ['risky clockDiffers c']);
  deepEqual(reported(changed(cluster(0, 5, 0), onlyB)), ['risky clockDiffers b']);
});

test('a clock that also keeps times out of the backup is reported once', () => {
  const backingUp = ({ name, vitals }: MemberState) => ({
    ...vitals,
    backupEnabled: 1,
    backupClockDiffers: Number(name === 'c'),
  });
  deepEqual(reported(changed(cluster(0, 0, 5), backingUp)), ['risky backupClockDiffers c']);
});
