/**
 * `node tools/put-path.js`: prints the functions that one put runs through, from the socket to the disk and back, taken
 * from stack traces.
 *
 * A put takes three steps, and Node's event loop calls each of them. First the request is read and proposed. At the end
 * of the turn it is written to the log. When the log is durable, the request is applied and answered.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

Error.stackTraceLimit = 200;
const key = 'a-key-that-is-nowhere-else';
let isWatched = false;

// These functions must be patched before any module imports them.
for (const name of ['write', 'writeSync']) {
  const original = fs[name];
  fs[name] = (file, bytes, ...rest) => {
    if (isWatched && bytes instanceof Uint8Array && Buffer.from(bytes).includes(key))
      tell('from the end of the turn to the disk');
    return original(file, bytes, ...rest);
  };
}
syncBuiltinESMExports();
const { connect } = await import('../dist/client/index.js');
const { startMember } = await import('../dist/index.js');
const { ProposalBatch } = await import('../dist/member/proposals/proposal-batch.js');
const { ServerCall } = await import('../dist/wire/grpc/server-call.js');
watch(ProposalBatch.prototype, 'add', 'from the socket to the batch of the turn');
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

function watch(prototype, name, what) {
  const original = prototype[name];
  prototype[name] = function watched(...args) {
    if (isWatched) tell(what);
    return original.apply(this, args);
  };
}

function tell(what) {
  const frames = new Error().stack.split('\n').slice(2);
  // Values are written to their files in the background, long after the response.
  if (frames.some((line) => line.includes('/values/'))) return;
  const ours = frames
    .flatMap((line) => /at (?:(.+) \()?.*\/dist\/(.+?)\.js:\d+:\d+/.exec(line)?.slice(1, 3).join('  ') ?? [])
    .reverse();
  total += ours.length;
  console.log(`${what}: ${ours.length}`);
  for (const frame of ours) console.log(`  ${frame.trim()}`);
}
