// @ts-check
/** The rows of the matrix. Where a fault could miss its member without notice, it checks that it has hit. */
import { equal, ok } from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ControlGroup } from '../../harness/control-group.js';
import { Member } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { waitFor } from '../../harness/wait.js';
import { ownClock } from './clock.js';
import { Firewall } from './firewall.js';

/**
 * @typedef {object} Victim
 * @property {import('../../harness/scope.js').Scope} scope
 * @property {import('../../harness/cluster.js').Cluster} cluster
 * @property {Member} member
 * @property {import('./disk.js').Disk} disk
 *
 * @typedef {() => unknown} End
 * @typedef {() => End | Promise<End>} Begin
 *
 * @typedef {object} Fault
 * @property {string} title
 * @property {(victim: Victim) => Begin | Promise<Begin>} prepare Runs before the member starts.
 * @property {string[]} [roles] By default, the leader and a follower.
 * @property {number} [seconds]
 * @property {number} [settledMs] How much of its end is judged, if that is more than the default.
 * @property {number} [holdersDieAfterMs]
 * @property {true} [isPlanned] The other members' clients must not lose a request.
 * @property {true} [isSilent] Requests to the victim hang. A Go follower then loses leases or not, by chance.
 * @property {true} [stopsLast] The last member is down too, so it is not judged.
 * @property {number} [electionMs] The longest election timeout of any member, if that is not the default.
 * @property {true} [needsMachine] The outcome depends on the CPU that a member gets, so the clusters take turns.
 * @property {true} [isBenchmark] The service depends on the machine's speed, so only the guarantees are judged.
 * @property {true} [faultyDevice]
 * @property {true} [faultyLinks]
 * @property {string[]} [memberFlags]
 * @property {string[]} [userFlags] For `tests/go/users`.
 */

/** @type {Record<string, Fault>} */
const faults = {
  'disk-frozen': { title: 'disk frozen', prepare: onDisk((disk) => disk.freeze()) },
  'disk-slow': { title: 'disk slow', faultyDevice: true, prepare: slowDisk },
  'disk-very-slow': {
    title: 'disk very slow',
    roles: ['leader'],
    seconds: 16,
    // In both systems, the victim applies entries in bursts that are up to four flushes apart.
    settledMs: 6000,
    faultyDevice: true,
    prepare: onDisk((disk) => disk.delaySyncs(1300)),
  },
  'disk-full': {
    title: 'disk full',
    needsMachine: true,
    seconds: 20,
    userFlags: ['-value-bytes=16000'],
    prepare: onDisk((disk) => disk.fill()),
  },
  'disk-failing': {
    title: 'one sync fails',
    needsMachine: true,
    faultyDevice: true,
    prepare: onDisk((disk) => disk.failOneSync()),
  },
  'disk-read-only': { title: 'disk read-only', prepare: readOnly },
  // etcd goes on leading for 7 s while it stops. A lease that is due just then would end or get a new TTL by chance.
  stopped: {
    title: 'stopped cleanly',
    seconds: 18,
    holdersDieAfterMs: 2000,
    isPlanned: true,
    prepare: stopped('SIGTERM'),
  },
  killed: { title: 'killed', prepare: stopped('SIGKILL') },
  paused: { title: 'paused', needsMachine: true, isSilent: true, prepare: paused },
  starved: { title: 'starved of CPU', needsMachine: true, isBenchmark: true, prepare: starved },
  'no-memory': { title: 'out of memory', needsMachine: true, prepare: outOfMemory },
  'no-descriptors': { title: 'out of descriptors', prepare: outOfDescriptors },
  'links-cut': { title: 'links cut', isSilent: true, prepare: dropping('all') },
  // A sender notices these only after its socket's buffer has filled.
  'links-cut-in': { title: 'inbound links cut', isSilent: true, seconds: 18, prepare: dropping('inbound') },
  'links-cut-out': { title: 'outbound links cut', seconds: 18, prepare: dropping('outbound') },
  'links-slow': { title: 'links slow', faultyLinks: true, prepare: delayed },
  'links-lossy': { title: 'links lossy', prepare: dropping('all', 5) },
  'clock-jump': { title: 'clock jumps', prepare: clockJump },
  absent: {
    title: 'long absence',
    needsMachine: true,
    seconds: 25,
    memberFlags: ['--snapshot-count=200', '--snapshot-catchup-entries=200'],
    userFlags: ['-value-bytes=16000'],
    prepare: absent,
  },
  'short-stalls': { title: 'disk stalls briefly, again and again', prepare: repeated(onDisk((disk) => disk.freeze())) },
  'short-pauses': { title: 'paused briefly, again and again', prepare: repeated(paused) },
  'less-memory': { title: 'less memory than the data needs', roles: ['follower'], prepare: outgrown },
  'small-learner': { title: 'less memory than the data needs', roles: ['learner'], seconds: 16, prepare: smallLearner },
  distant: {
    title: 'killed, beside a distant member',
    needsMachine: true,
    roles: ['leader'],
    faultyLinks: true,
    electionMs: 2000,
    prepare: besideDistant,
  },
  'low-disk': {
    title: 'disk low, while another member restarts',
    roles: ['follower'],
    seconds: 16,
    stopsLast: true,
    prepare: lowDisk,
  },
};

/** @type {Record<string, Fault>} */
const faultsOfAll = {
  killed: { title: 'killed', needsMachine: true, prepare: crashed },
  staggered: { title: 'killed, and one returns before the others', needsMachine: true, prepare: staggered },
  'disk-slow': { title: 'disk slow', faultyDevice: true, prepare: slowDisk },
};

/** @typedef {{ name: string, role: string, fault: Fault }} Cell */

/** @type {(rows: Record<string, Fault>, roles: string[]) => Cell[]} */
const cellsOf = (rows, roles) =>
  Object.entries(rows).flatMap(([row, fault]) =>
    (fault.roles ?? roles).map((role) => ({ name: `${row}.${role}`, role, fault })),
  );

export const cells = [...cellsOf(faults, ['leader', 'follower']), ...cellsOf(faultsOfAll, ['all'])];

/** What most clusters meet sooner or later. The release check runs these cells. */
export const commonCells = [
  ...['stopped', 'killed', 'paused', 'links-cut', 'disk-frozen', 'disk-slow'].map((row) => `${row}.leader`),
  ...['killed', 'disk-full', 'absent'].map((row) => `${row}.follower`),
  'killed.all',
];

/**
 * @param {(disk: Victim['disk']) => End | Promise<End>} begin
 * @returns {Fault['prepare']}
 */
function onDisk(begin) {
  return (victim) => () => begin(victim.disk);
}

/**
 * An etcd leader whose database is this slow refuses renewals at random moments, so two clusters that it leads would
 * differ by chance. In the mixed cluster, only its WAL is therefore slow. In `disk-very-slow`, its database is too.
 *
 * @param {Victim} victim
 */
function slowDisk({ cluster, member, disk }) {
  if (member.program === 'etcd' && cluster.members.some(({ program }) => program === 'quorate')) {
    member.flags = [...member.flags, `--wal-dir=${member.dataDir}`];
    member.dataDir = `${disk.path}.data`;
  }
  return () => disk.delaySyncs(200);
}

/**
 * Repeats a fault for three quarters of an election timeout, at a time when the dead holders' leases still run.
 *
 * @param {Fault['prepare']} prepare
 * @returns {Fault['prepare']}
 */
function repeated(prepare) {
  return async (victim) => {
    const begin = await prepare(victim);
    const repeat = async () => {
      for (const pauseMs of [4000, 1000, 1000]) {
        await sleep(pauseMs);
        const end = await begin();
        await sleep(700);
        await end();
      }
    };
    return () => {
      const repeating = repeat();
      return () => repeating;
    };
  };
}

/**
 * Only a new mount ends this fault, as after a reboot.
 *
 * @param {Victim} victim
 */
function readOnly({ cluster, member, disk }) {
  return async () => {
    const remount = await disk.makeReadOnly();
    return async () => {
      await member.stop('SIGKILL');
      await remount();
      cluster.start(member);
    };
  };
}

/** @param {NodeJS.Signals} signal */
function stopped(signal) {
  return (/** @type {Victim} */ victim) => () => {
    const stopping = victim.member.stop(signal);
    return () => stopping.then(() => victim.cluster.start(victim.member));
  };
}

/**
 * The supervisor starts the member again.
 *
 * @param {Victim} victim
 */
function crashed({ member }) {
  return () => {
    member.process?.signal('SIGKILL');
    return () => {};
  };
}

/**
 * The first member returns at once, and the others after 3 s, which is within the timeout of a request. The users redial
 * without a backoff, so one more client checks that it is not sent away while there is nowhere to go.
 *
 * @param {Victim} victim
 */
function staggered({ cluster, member }) {
  return async () => {
    await member.stop('SIGKILL');
    if (member !== cluster.members[0]) {
      const started = sleep(3000).then(() => void cluster.start(member));
      return () => started;
    }
    await cluster.start(member).process?.logged('restarting local member');
    const answer = fetch(`http://127.0.0.1:${member.port}/version`, { signal: AbortSignal.timeout(60_000) }).then(
      ({ status }) => status,
      (error) => String(error.cause ?? error),
    );
    return async () => equal(await answer, 200, `${member.program} has not held a client until it could serve`);
  };
}

/** @param {Victim} victim */
function paused({ member }) {
  return () => {
    member.pause();
    return () => member.resume();
  };
}

/** @param {Victim} victim */
function starved({ scope, member }) {
  const group = new ControlGroup(scope, 'cpu', member);
  return () => {
    group.limitCpu(5);
    return () => {
      ok(group.wasThrottled, 'the member had enough CPU');
      group.limitCpu();
    };
  };
}

/**
 * Another process fills the member's control group with a file in memory. The member must restart in the same limit.
 *
 * @param {Victim} victim
 */
function outOfMemory({ scope, member, disk }) {
  const group = new ControlGroup(scope, 'memory', member);
  const file = `${disk.path}.ballast`;
  const fill = () =>
    run(group.wrap(['dd', 'if=/dev/zero', `of=${file}`, 'bs=64k', 'count=4096', 'oflag=append', 'conv=notrunc']));
  group.limitMemory(256 << 20);
  return () => {
    const first = member.process;
    writeFileSync(`/proc/${first?.pid}/oom_score_adj`, '1000');
    // The kernel may kill `dd` before it has freed the member's memory. Without a second fill, that room would be left
    // to the restarted member in some runs only.
    const filling = fill()
      .then(() => Promise.race([first?.exited, sleep(500)]))
      .then(fill);
    return async () => {
      await filling;
      equal(first?.isRunning, false, 'the member had enough memory');
      rmSync(file);
    };
  };
}

/**
 * The member keeps what it has open, and can open nothing else. A new process has the usual limit.
 *
 * @param {Victim} victim
 */
function outOfDescriptors({ member }) {
  return async () => {
    let limited = member.process;
    const prlimit = (/** @type {string[]} */ ...args) => outputOf(['prlimit', `--pid=${limited?.pid}`, ...args]);
    const usual = (await prlimit('--nofile', '--noheadings', '--output=SOFT')).trim();
    await prlimit('--nofile=3:');
    // etcd exits if its periodic purge of files falls into the fault. A restart must not end the fault for it alone.
    let limiting = Promise.resolve('');
    const timer = setInterval(() => {
      if (member.process === limited) return;
      limited = member.process;
      limiting = prlimit('--nofile=3:').catch(() => '');
    }, 10).unref();
    return async () => {
      clearInterval(timer);
      await limiting;
      await run(['prlimit', `--pid=${limited?.pid}`, `--nofile=${usual}:`]);
    };
  };
}

/** @param {Parameters<Firewall['drop']>} what */
function dropping(...what) {
  return async (/** @type {Victim} */ { member }) => {
    const firewall = await Firewall.around(member);
    return () => firewall.drop(...what);
  };
}

/**
 * Many kernels lack netem, so a proxy adds the delay.
 *
 * @param {Victim} victim
 */
function delayed({ cluster, member }) {
  return () => {
    for (const peer of cluster.members.filter((each) => each !== member)) {
      cluster.links.delay(member, peer, 100);
      cluster.links.delay(peer, member, 100);
    }
    return () => cluster.links.heal();
  };
}

/**
 * The clock jumps an hour ahead, and back at the end.
 *
 * @param {Victim} victim
 */
async function clockJump({ member }) {
  const clock = await ownClock(member);
  return () => {
    clock.setAhead(3600);
    return async () => {
      ok((await clock.secondsAhead()) > 3500, 'the clock has not jumped');
      clock.setAhead(0);
      // libfaketime reads its file once a second.
      await sleep(2000);
    };
  };
}

/**
 * The member misses more than its peers keep in memory, and returns over a narrow link while the writes go on.
 *
 * @param {Victim} victim
 */
async function absent({ cluster, member }) {
  const firewall = await Firewall.around(member);
  return async () => {
    await member.stop('SIGKILL');
    await firewall.throttle(30);
    return () => cluster.start(member);
  };
}

/**
 * Gives a member a budget of 16 MiB for its keys. etcd has no such setting, and goes on until it is killed.
 *
 * @param {Member} member
 */
function giveLittleMemory(member) {
  if (member.program === 'quorate') member.flags = [...member.flags, `--memory-limit-bytes=${64 << 20}`];
}

/**
 * Writes 20 MB of keys. The users report it if the cluster refuses writes.
 *
 * @param {Member} through
 */
async function writeLongKeys(through) {
  const etcd = through.connect();
  for (let i = 0; i < 40; i++) await etcd.put(`/long/${i}`.padEnd(500_000, '.'), '').catch(() => {});
  await etcd.close();
}

/** @param {Member} member */
async function requireOutgrown(member) {
  if (member.program === 'quorate')
    ok(Number(await member.metric('quorate_memory_pressure')) >= 2, 'the keys have fit');
}

/** @param {Victim} victim */
function outgrown({ member }) {
  giveLittleMemory(member);
  return () => {
    const writing = writeLongKeys(member);
    return () => writing.then(() => requireOutgrown(member));
  };
}

/**
 * A fourth member joins, and the keys then outgrow it.
 *
 * @param {Victim} victim
 */
async function smallLearner({ scope, cluster, member }) {
  const learner = await Member.create(scope, { program: member.program, dir: dirname(member.logFile), name: 'm4' });
  giveLittleMemory(learner);
  const join = async () => {
    const etcd = member.connect();
    // A cluster takes no member in its first seconds.
    await waitFor('the learner', () => etcd.cluster.add([learner.peerUrl], { isLearner: true }).catch(() => false));
    await etcd.close();
    await cluster.join(learner).ready();
    await writeLongKeys(member);
  };
  return () => {
    const joining = join();
    return () => joining.then(() => requireOutgrown(learner));
  };
}

/**
 * The third member is 50 ms away, and has twice the election timeout, so that it seldom leads.
 *
 * @param {Victim} victim
 */
function besideDistant(victim) {
  const { links, members } = victim.cluster;
  const distant = members[2];
  ok(distant);
  distant.flags = [...distant.flags, '--election-timeout=2000'];
  const kill = stopped('SIGKILL')(victim);
  return () => {
    for (const near of members.slice(0, 2)) {
      links.delay(near, distant, 50);
      links.delay(distant, near, 50);
    }
    return kill();
  };
}

/**
 * The quorum needs the victim while the third member is away. Its disk stays low after that.
 *
 * @param {Victim} victim
 */
function lowDisk(victim) {
  const member = victim.cluster.members[2];
  ok(member);
  return async () => {
    await victim.disk.fillUpTo(24 << 20);
    return stopped('SIGKILL')({ ...victim, member })();
  };
}
