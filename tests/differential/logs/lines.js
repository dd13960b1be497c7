/**
 * One member of either kind lives through what operators look for in logs: slow and refused requests, a compaction, a
 * snapshot, a wrong password, and a full store. Returns the level and the fields of each message of `awaited`.
 */
import { startMember } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { processScope } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const bigValue = 'x'.repeat(100_000);

export const awaited = [
  'ready to serve client requests',
  'apply request took too long',
  'request stats',
  'failed to apply request',
  'saved snapshot to disk',
  'finished scheduled compaction',
  'finished defragmenting directory',
  'invalid authentication was requested',
  '/health error',
];

/** Each request is slow by these limits. */
const flags = [
  '--log-level=info',
  '--warning-apply-duration=1ns',
  '--warning-unary-request-duration=1ns',
  '--snapshot-count=10',
  '--quota-backend-bytes=1000000',
];

export async function lines(program) {
  const server = await startMember(processScope, { program, flags });
  const always = [`--endpoints=${server.endpoint}`, '--dial-timeout=1m', '--command-timeout=1m'];
  const attempt = (...args) => run(['etcdctl', ...always, ...args]);
  const ctl = (...args) => outputOf(['etcdctl', ...always, ...args]);
  for (let i = 0; i < 12; i++) await ctl('put', 'key', String(i));
  await ctl('get', 'key');
  await attempt('put', 'key', 'value', '--lease=123');
  await ctl('compaction', '5', '--physical');
  await ctl('defrag');
  await ctl('user', 'add', 'root:secret');
  await ctl('user', 'grant-role', 'root', 'root');
  await ctl('auth', 'enable');
  await attempt('--user=root:wrong', 'get', 'key');
  await ctl('--user=root:secret', 'auth', 'disable');
  for (let i = 0; i < 40; i++) if ((await attempt('put', `big${i}`, bigValue)).code !== 0) break;
  let said = [];
  const isSaid = (wanted) => said.some(({ msg }) => msg === wanted);
  // The lines about all requests come before the one about /health, which is asked last.
  const what = () => `${program} to log ${awaited.filter((wanted) => !isSaid(wanted)).join(', ')}`;
  await waitFor(what, async () => {
    await fetch(`${server.url}/health`);
    said = server.process.logLines();
    return awaited.every(isSaid);
  });
  await server.stop();
  return Object.fromEntries(awaited.map((wanted) => [wanted, describe(said.filter(({ msg }) => msg === wanted))]));
}

/** Fields that every line has, or that depend on what went wrong. */
const omitted = ['ts', 'caller', 'msg', 'error'];

/** The different combinations of fields, with what tells operators the kind of a slow request. */
const describe = (found) =>
  [...new Set(found.map((line) => [line.level, line.prefix ?? '', ...fieldsOf(line)].join(' ')))].sort();

const fieldsOf = (line) =>
  Object.keys(line)
    .filter((field) => field !== 'level' && !omitted.includes(field))
    .sort();
