/**
 * The faults that are caused while clients continue. Each returns its figures: `gapMs` is the time from the fault to
 * the acknowledgement of a write that started after it, and `healedMs` is the time at which the fault was over.
 *
 * A figure in `needs` must be above zero in at least one round. It cannot be required in each, because neither kind
 * compacts its log in the 30 s after it has sent a snapshot, and Quorate keeps more entries for a follower within
 * reach.
 */
import { setTimeout as sleep } from 'node:timers/promises';

const downMsMax = 1500;
const electionMs = 1000;
/** For the scenario that must end with a snapshot. */
const snapshotCount = 500;
const catchUpEntries = 100;
const writesMissedMax = 2000;
const writesUnderWayMax = 7000;

export const scenarios = {
  'kill-leader': {
    told: 'kill -9 of the leader',
    async fault(stage) {
      const leader = await stage.leader();
      const sinceMs = performance.now();
      await stage.kill(leader);
      const gapMs = await stage.workload.writeGap(sinceMs);
      await sleep(stage.random.below(downMsMax));
      await stage.start(leader);
      return { gapMs };
    },
  },

  'kill-follower': {
    told: 'kill -9 of a follower',
    async fault(stage) {
      const [follower] = stage.followers(await stage.leader());
      const sinceMs = performance.now();
      await stage.kill(follower);
      const gapMs = await stage.workload.writeGap(sinceMs);
      await sleep(stage.random.below(downMsMax));
      await stage.start(follower);
      return { gapMs };
    },
  },

  /** The gap is measured from the restart. */
  'kill-all': {
    told: 'kill -9 of all at once',
    async fault(stage) {
      const all = stage.random.shuffle([0, 1, 2]);
      await Promise.all(all.map((i) => stage.kill(i)));
      await sleep(stage.random.below(500));
      const sinceMs = performance.now();
      await Promise.all(all.map((i) => stage.start(i)));
      return { gapMs: await stage.workload.writeGap(sinceMs) };
    },
  },

  'stop-leader': {
    told: 'SIGSTOP of the leader for 0.1 to 10 s',
    async fault(stage) {
      const leader = await stage.leader();
      // An exponential distribution, so that short pauses are as frequent as long ones.
      const pauseMs = 100 * 100 ** (stage.random.below(1000) / 1000);
      const sinceMs = performance.now();
      stage.pause(leader);
      const gap = stage.workload.writeGap(sinceMs);
      await sleep(pauseMs);
      stage.resume(leader);
      return { gapMs: await gap, pauseMs };
    },
  },

  snapshot: {
    told: 'a follower away until it needs a snapshot',
    needs: 'snapshots',
    flags: [`--snapshot-count=${snapshotCount}`, `--snapshot-catchup-entries=${catchUpEntries}`],
    async fault(stage) {
      const leader = await stage.leader();
      const [follower] = stage.followers(leader);
      // The leader keeps the fewest entries for a member that is dead.
      const away = stage.rounds === 1 ? absences.killed : stage.random.pick(Object.values(absences));
      const before = await stage.snapshotsReceived(follower);
      const sinceMs = performance.now();
      await away.leave(stage, follower);
      const gapMs = await stage.workload.writeGap(sinceMs);
      await stage.workload.writes(away.writes);
      await away.back(stage, follower);
      const healedMs = performance.now();
      await stage.workload.caughtUp();
      const received = await stage.snapshotsReceived(follower);
      return { gapMs, healedMs, snapshots: received - (away === absences.killed ? 0 : before) };
    },
  },

  'blackhole-out': {
    told: 'blackhole from the leader to a follower',
    fault: (stage) => blackhole(stage, (leader, follower) => [[leader, follower]]),
  },

  'blackhole-in': {
    told: 'blackhole from a follower to the leader',
    fault: (stage) => blackhole(stage, (leader, follower) => [[follower, leader]]),
  },

  'blackhole-followers': {
    told: 'blackhole between followers',
    fault: (stage) => blackhole(stage, (_leader, follower, other) => [[follower, other]]),
  },

  'deaf-leader': {
    told: 'blackhole from both followers to the leader',
    fault: (stage) =>
      blackhole(stage, (leader, follower, other) => [
        [follower, leader],
        [other, leader],
      ]),
  },

  'mute-leader': {
    told: 'blackhole from the leader to both followers',
    fault: (stage) =>
      blackhole(stage, (leader, follower, other) => [
        [leader, follower],
        [leader, other],
      ]),
  },

  flaky: {
    told: 'links delayed and cut at random',
    async fault(stage) {
      const { random, links } = stage;
      const sinceMs = performance.now();
      links.delay(random.below(3), random.below(3), 1 + random.below(100));
      for (let cuts = 1 + random.below(5); cuts > 0; cuts--) {
        const [from, to] = random.shuffle([0, 1, 2]);
        links.cut(from, to);
        await sleep(random.below(electionMs / 2));
      }
      const gapMs = await stage.workload.writeGap(sinceMs);
      links.heal();
      return { gapMs };
    },
  },
};

/**
 * The ways in which a member can be away, and the number of writes that it then must miss. Messages for a member that
 * keeps its connections wait in them, up to the 512 that raft allows in flight.
 */
const absences = {
  killed: {
    writes: writesMissedMax,
    leave: (stage, i) => stage.kill(i),
    back: (stage, i) => stage.start(i),
  },
  stopped: {
    writes: writesUnderWayMax,
    leave: (stage, i) => stage.pause(i),
    back: (stage, i) => stage.resume(i),
  },
  cutOff: {
    writes: writesUnderWayMax,
    leave({ links, cluster }, i) {
      for (const index of cluster.members.keys()) {
        if (index === i) continue;
        links.blackhole(i, index);
        links.blackhole(index, i);
      }
    },
    back: ({ links }) => links.heal(),
  },
};

/** Blocks links for a random time, from less than an election timeout to longer than idle connections live. */
async function blackhole(stage, waysOf) {
  const leader = await stage.leader();
  const ways = waysOf(leader, ...stage.followers(leader));
  const sinceMs = performance.now();
  for (const [from, to] of ways) stage.links.blackhole(from, to);
  const gapMs = await stage.workload.writeGap(sinceMs);
  await sleep(200 * 40 ** (stage.random.below(1000) / 1000));
  stage.links.heal();
  return { gapMs };
}
