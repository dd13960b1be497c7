/**
 * `node tools/put-path.js`: prints the functions that one put runs through, from the socket to the disk and back, taken
 * from stack traces.
 *
 * A put takes three steps, and Node's event loop calls each of them. First the request is read and proposed. At the end
 * of the turn it is written to the log. When the log is durable, the request is applied and answered.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../dist/client/index.js';
import { WalWriter } from '../dist/formats/wal/writer.js';
import { startMember } from '../dist/index.js';
import { ProposalBatch } from '../dist/member/proposals/proposal-batch.js';
import { ServerCall } from '../dist/wire/grpc/server-call.js';

Error.stackTraceLimit = 200;
const key = 'a-key-that-is-nowhere-else';
let isWatched = false;

watch(ProposalBatch.prototype, 'add', 'from the socket to the batch of the turn');
// The system call is no place to look: on a fast disk it is deferred to the end of the turn, and has a stack of its own.
watch(WalWriter.prototype, 'append', 'from the end of the turn to the WAL', (batch) => batch.entries.length > 0);
watch(ServerCall.prototype, 'reply', 'from the disk to the answer');

const dir = fs.mkdtempSync(join(tmpdir(), 'quorate-path-'));
const member = await startMember({ dir });
const etcd = connect(member.clientUrl);
let total = 0;
// The first put of a process also initializes things, so it is not counted.
await etcd.put(key, '');
isWatched = true;
await etcd.put(key, '');
isWatched = false;
console.log(`${total} functions`);
await etcd.close();
await member.close();
fs.rmSync(dir, { recursive: true });

function watch(prototype, name, what, isOfPut = () => true) {
  const original = prototype[name];
  prototype[name] = function watched(...args) {
    if (isWatched && isOfPut(...args)) tell(what);
    return original.apply(this, args);
  };
}

function tell(what) {
  const frames = new Error().stack.split('\n').slice(2);
  const ours = frames
    .flatMap((line) => /at (?:(.+) \()?.*\/dist\/(.+?)\.js:\d+:\d+/.exec(line)?.slice(1, 3).join('  ') ?? [])
    .reverse();
  total += ours.length;
  console.log(`${what}: ${ours.length}`);
  for (const frame of ours) console.log(`  ${frame.trim()}`);
}
