/**
 * `node tests/e2e/limits/floods/run.js [--judge-times] [NAME...]`: runs each known flood against the real server while
 * well-behaved clients use it. First it sends a thousand concurrent calls in each framing that honest clients use
 * (`honest.js`). None of these may be mistaken for a flood.
 *
 *     quiet, the same attack on a decoy, attack, quiet, ... -> rest
 *
 * In each flood, the attacker's connections must end with the right error before they have made many calls, or be held
 * within bounds where that is correct (see `floods.js`). Every call of the other clients must succeed, and the server's
 * memory must return to its base.
 *
 * `--judge-times`, for a quiet machine, also checks the median p99 of the other clients during attacks. It may be at
 * most three times that of the quiet windows. Without this flag the times are only printed, because on a busy machine
 * they say little about the server.
 *
 * The attacker, the clients and the server share this machine's cores. The windows in which the flood goes to a decoy
 * show how much of the slowdown is caused by the attacker alone.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../../../tools/run.js';
import { startMember } from '../../../harness/member.js';
import { processScope } from '../../../harness/scope.js';
import { Attacker } from './attacker.js';
import { crowd } from './crowd.js';
import { floods } from './floods.js';
import { honest } from './honest.js';
import { Memory } from './memory.js';
import { nodeCrowd } from './node-crowd.js';
import { SteadyLoad } from './steady-load.js';

const windowMs = 250;
/**
 * Number of windows of each kind. If the p99 is judged and too high, more windows are measured to average out noise.
 */
const roundsMin = 5;
const roundsMax = 12;
const timesMax = 3;
const triesMax = 3;
const restMs = 3_000;
/** A p99 below this is always good enough. */
const floorMs = 5;
/** The maximum memory for all connections of a flood that is held. */
const heldMiBMax = 64;
/** The server's timeouts are ten seconds, so a connection counts as held only after that. */
const serverPatienceMs = 11_500;
/** This program's own timeout, long enough for a busy machine. */
const patienceMs = 120_000;
/** A connection may cancel 500 calls at once and 200 per second. The unit tests check the exact limit of each flood. */
const callsMax = 10_000;

const { values: options, positionals: wanted } = parseArgs({
  options: { 'judge-times': { type: 'boolean', default: false } },
  allowPositionals: true,
});
const server = await startMember(processScope, { flags: ['--log-level=error', '--quota-backend-bytes=8589934592'] });
const { port } = server;
const decoy = fork(join(root, 'tests', 'e2e', 'limits', 'floods', 'decoy.js'));
const [decoyPort] = await once(decoy, 'message');
const load = await SteadyLoad.connect(port);
await load.warm(1_500);
await load.window(500);
let passed = 0;
let failed = 0;
const isWanted = (name) => wanted.length === 0 || wanted.includes(name);
for (const [name, framing] of Object.entries(honest))
  if (isWanted(name)) honestVerdict(name, await crowd(port, framing));
if (isWanted('node:http2')) honestVerdict('node:http2', await nodeCrowd(port));
// The first attack grows a young heap to its working size, so it is not judged.
await quickFlood(Object.keys(floods.quick)[0]);
for (const name of Object.keys(floods.quick).filter(isWanted)) verdict(name, await patientFlood(name));
const slow = Object.keys(floods.slow).filter(isWanted);
if (slow.length > 0) await slowFloods(slow);
load.close();
decoy.disconnect();
await server.stop();
console.log(`floods: ${passed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);

/**
 * Repeats a flood if the other clients were slow. Other work on the machine may have ended by then, while a fault of
 * the server shows again.
 */
async function patientFlood(name) {
  for (let tries = 1; ; tries++) {
    const found = await quickFlood(name);
    if (!isTooSlow(found.quiet, found.decoyed, found.disturbed) || found.problems.length > 1 || tries === triesMax)
      return found;
    console.log(`       ${name}: other clients were slow; trying again after a rest`);
    await load.window(restMs);
  }
}

async function quickFlood(name) {
  const flood = floods.quick[name];
  const attacker = await Attacker.start(port, 'quick', name);
  const elsewhere = await Attacker.start(decoyPort, 'quick', name);
  const memory = new Memory(server.process.pid);
  const quiet = [];
  const decoyed = [];
  const disturbed = [];
  do {
    quiet.push(await load.window(windowMs));
    elsewhere.tell('attack');
    decoyed.push(await load.window(windowMs));
    await elsewhere.rest();
    attacker.tell('attack');
    disturbed.push(await load.window(windowMs));
    memory.look();
    await attacker.rest();
  } while (disturbed.length < roundsMin || (isTooSlow(quiet, decoyed, disturbed) && disturbed.length < roundsMax));
  const report = await attacker.report();
  for (const each of [attacker, elsewhere]) each.end();
  return {
    problems: [...endProblems(flood, report), ...(await problems(quiet, decoyed, disturbed, memory, flood))],
    quiet,
    decoyed,
    disturbed,
    memory,
    report,
  };
}

/** Runs all slow floods at once, because each takes the server's whole timeout. */
async function slowFloods(names) {
  const attackers = await Promise.all(names.map((name) => Attacker.start(port, 'slow', name)));
  const memory = new Memory(server.process.pid);
  const quiet = [];
  const disturbed = [];
  for (let i = 0; i < roundsMin; i++) quiet.push(await load.window(windowMs));
  for (const attacker of attackers) attacker.tell('attack');
  const settled = ({ open }, i) => open === (floods.slow[names[i]].holds ? floods.slow[names[i]].connections : 0);
  let reports = [];
  for (const sinceMs = Date.now(); Date.now() - sinceMs < patienceMs; memory.look()) {
    disturbed.push(await load.window(windowMs));
    reports = await Promise.all(attackers.map((attacker) => attacker.report()));
    if (Date.now() - sinceMs >= serverPatienceMs && reports.every(settled)) break;
  }
  for (const attacker of attackers) attacker.end();
  for (let i = 0; i < roundsMin; i++) quiet.push(await load.window(windowMs));
  const shared = await problems(quiet, quiet, disturbed, memory, { holds: true });
  for (const [i, name] of names.entries()) {
    const flood = floods.slow[name];
    const own = endProblems(flood, reports[i]);
    if (!flood.holds && reports[i].open > 0) own.push(`${reports[i].open} connections are still open`);
    if (flood.holds && reports[i].open !== flood.connections) own.push(`only ${reports[i].open} connections are held`);
    verdict(name, { problems: [...own, ...shared], quiet, decoyed: quiet, disturbed, memory, report: reports[i] });
  }
}

/** Returns the problems in the server's reaction to the attacker. */
function endProblems({ ends, says, holds }, report) {
  const found = [];
  const others = report.ends.filter(([how]) => how !== ends);
  if (!holds && others.length === report.ends.length) found.push(`no connection ended with ${ends}`);
  for (const [how, times] of others) found.push(`${times} connections ended with ${how}`);
  if (report.callsMax > callsMax) found.push(`a connection made ${report.callsMax} calls before it was ended`);
  if (says !== undefined && !report.said.includes(says)) found.push(`never said: ${says}`);
  return found;
}

/** Returns the problems that the other clients had. */
async function problems(quiet, decoyed, disturbed, memory, { holds }) {
  const answered = await load.answered(patienceMs);
  const found = load.errors
    .splice(0)
    .map((text) => `a call failed: ${text}`)
    .slice(0, 3);
  if (!answered) found.push('a call of another client was never answered');
  if (isTooSlow(quiet, decoyed, disturbed)) found.push('the p99 of other clients more than tripled');
  if (holds && memory.takenMiB > heldMiBMax) found.push('the connections hold too much memory');
  if (!(await memory.returns())) found.push('the memory does not return to its base');
  return found;
}

/** Always false unless times are judged. */
function isTooSlow(quiet, decoyed, disturbed) {
  const limitMs = Math.max(timesMax * median(quiet), timesMax * median(decoyed), floorMs);
  return options['judge-times'] && median(disturbed) > limitMs;
}

function honestVerdict(name, { answered, problems: found }) {
  if (found.length === 0) passed++;
  else failed++;
  console.log(`${found.length === 0 ? 'ok    ' : 'FAILED'} honest: ${name}: ${answered} calls answered, 1000 at once`);
  for (const problem of found) console.log(`       ${problem}`);
}

function verdict(name, { problems: found, quiet, decoyed, disturbed, memory, report }) {
  if (found.length === 0) passed++;
  else failed++;
  const ends = report.ends.map(([how, times]) => `${times} x ${how}`).join(', ') || `${report.open} held`;
  const [before, elsewhere, during] = [quiet, decoyed, disturbed].map((windows) => median(windows).toFixed(1));
  const calls = report.callsMax > 0 ? ` after ${report.callsMax} calls at most` : '';
  const p99 = `p99 ${before} -> ${during} ms, of a decoy's flood ${elsewhere} (${disturbed.length} windows)`;
  console.log(`${found.length === 0 ? 'ok    ' : 'FAILED'} ${name}: ${ends}${calls}; ${p99}; ${memory}`);
  for (const problem of found) console.log(`       ${problem}`);
}

function median(numbers) {
  return [...numbers].sort((a, b) => a - b)[Math.floor(numbers.length / 2)];
}
