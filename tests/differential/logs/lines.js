/**
 * One member of either kind lives through what operators look for in logs: slow and refused requests, a compaction, a
 * snapshot, a wrong password, and a full store. Returns the level and the fields of each message of `awaited`.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort, startServer } from '../../../bench/servers.js';

const patienceMs = 180_000;
const pollMs = 50;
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

export async function lines(kind, dir) {
  mkdirSync(dir);
  const logFile = join(dir, 'log');
  const [port, peerPort] = [await freePort(), await freePort()];
  const place = { dir: join(dir, 'data'), port, peerPort, logFile };
  const server = await startServer(kind, { ...place, flags });
  const always = [`--endpoints=${server.endpoint}`, '--dial-timeout=1m', '--command-timeout=1m'];
  const attempt = (...args) => spawnSync('etcdctl', [...always, ...args], { encoding: 'utf8' });
  const ctl = (...args) => {
    const { status, stderr } = attempt(...args);
    if (status !== 0) throw new Error(`${kind}: etcdctl ${args.join(' ')}: ${stderr}`);
  };
  for (let i = 0; i < 12; i++) ctl('put', 'key', String(i));
  ctl('get', 'key');
  attempt('put', 'key', 'value', '--lease=123');
  ctl('compaction', '5', '--physical');
  ctl('defrag');
  ctl('user', 'add', 'root:secret');
  ctl('user', 'grant-role', 'root', 'root');
  ctl('auth', 'enable');
  attempt('--user=root:wrong', 'get', 'key');
  ctl('--user=root:secret', 'auth', 'disable');
  for (let i = 0; i < 40; i++) if (attempt('put', `big${i}`, bigValue).status !== 0) break;
  let said = [];
  const isSaid = (wanted) => said.some(({ msg }) => msg === wanted);
  // The lines about all requests come before the one about /health, which is asked last.
  for (const deadline = Date.now() + patienceMs; !awaited.every(isSaid) && Date.now() < deadline; await sleep(pollMs)) {
    await fetch(`http://${server.endpoint}/health`);
    said = readLines(logFile);
  }
  await server.stop();
  return Object.fromEntries(awaited.map((wanted) => [wanted, describe(said.filter(({ msg }) => msg === wanted))]));
}

/** The last line may be incomplete. */
const readLines = (path) =>
  readFileSync(path, 'utf8')
    .split('\n')
    .slice(0, -1)
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line));

/** Fields that every line has, or that depend on what went wrong. */
const omitted = ['ts', 'caller', 'msg', 'error'];

/** The different combinations of fields, with what tells operators the kind of a slow request. */
const describe = (found) =>
  [...new Set(found.map((line) => [line.level, line.prefix ?? '', ...fieldsOf(line)].join(' ')))].sort();

const fieldsOf = (line) =>
  Object.keys(line)
    .filter((field) => field !== 'level' && !omitted.includes(field))
    .sort();
