// Proves: whatever single damage a data directory has, a start either serves exactly the right data or is refused with
// the file and the way out. Bits are flipped throughout each file, each sector is zeroed, and each file is cut at many
// lengths and removed. DAMAGE_FLIPS sets the number of random flips per file, and DAMAGE_SEED chooses them.
import { deepEqual, ok } from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, extname, join, relative } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Random } from '../../dist/base/random.js';
import { checkCatalog } from '../../dist/disk/values/stopped-catalog.js';
import { Member } from '../harness/member.js';
import { run } from '../harness/processes.js';
import { tempDir } from '../harness/scope.js';
import { call, fillState, logIn, readState } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';

const flips = Number(process.env.DAMAGE_FLIPS ?? 150);
const seed = Number(process.env.DAMAGE_SEED ?? 1);
const kinds = { users: true, v2: true };
const worker = fileURLToPath(new URL('damaged-starts.js', import.meta.url));

function filesOf(dir) {
  const entries = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return entries.map((entry) => {
    const path = join(entry.parentPath, entry.name);
    const bytes = readFileSync(path);
    const used = bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1);
    return { name: relative(dir, path), size: bytes.length, content: used.toString('base64') };
  });
}

/** The bytes that no checksum covers: the type of each record of the log, and the heads of the catalog. */
function weakBytes(name, bytes) {
  const range = (from, count) => Array.from({ length: count }, (_, i) => from + i);
  if (name.endsWith('.lmdb')) return [0, 2048, 4096].flatMap((meta) => range(meta + 24, 144));
  const types = [];
  for (let at = 0; name.endsWith('.wal') && at < bytes.length; at += 8 + ((bytes.readUInt32LE(at) + 7) & ~7))
    types.push(at + 9);
  return types;
}

function* damagesOf({ name: file, size, content }, random) {
  const bytes = Buffer.from(content, 'base64');
  const used = Math.min(size, bytes.length + 600);
  const written = [...bytes.keys()].filter((at) => bytes[at] !== 0 || bytes[at - 1] > 0);
  const share = { '.lmdb': 3, '.wal': 1, '.values': 0.5 }[extname(file)] ?? 0.1;
  const count = Math.min(Math.ceil(share * flips), 8 * bytes.length);
  for (let i = 0; i < count; i++) {
    const at = i % 5 === 0 ? random.below(used) : written[random.below(written.length)];
    yield { file, kind: 'flip', at, bit: random.below(8) };
  }
  for (const at of weakBytes(file, bytes))
    yield { file, kind: 'flip', at, bit: random.below(file.endsWith('.wal') ? 3 : 8) };
  for (let at = 0; at < used; at += 512) yield { file, kind: 'zero', at };
  const cuts = [
    0,
    size - 1,
    bytes.length,
    ...Array.from({ length: share < 0.5 ? 4 : 24 }, () => random.below(used + 1)),
  ];
  for (let at = 4096; at < used; at += 4096) cuts.push(at);
  for (const at of new Set(cuts)) if (at >= 0 && at < size) yield { file, kind: 'cut', at };
  yield { file, kind: 'remove', at: 0 };
}

async function outcomesOf(planFile, count) {
  const outcomes = [];
  while (outcomes.length < count) {
    const { code, stdout, stderr } = await run([process.execPath, worker, planFile, String(outcomes.length)], {
      timeoutMs: 600_000,
    });
    outcomes.push(...stdout.split('\n').slice(0, -1).map(JSON.parse));
    if (code !== 0) outcomes.push({ wrong: `the process ended with ${code}: ${stderr.slice(0, 400)}` });
  }
  return outcomes;
}

/** Without its only file, or without a place in one, the log is named by its folder. */
function isNamed({ file }, refusal) {
  const place = file.endsWith('.wal') ? dirname(file) : basename(file);
  return refusal.includes(place) && /restore a backup|docs\/recovery.md|into the file/.test(refusal);
}

for (const signal of ['SIGTERM', 'SIGKILL']) {
  test(`no damage has a third outcome, in a directory that ${signal} has left`, async (t) => {
    // With snapshots, the log alone cannot rebuild the values. Without them, it can.
    const snapshots = signal === 'SIGTERM' ? ['--snapshot-count=20'] : [];
    const member = await Member.create(t, { flags: ['--enable-v2', '--bcrypt-cost=4', ...snapshots] });
    await member.start().ready();
    await fillState(member.url, kinds);
    const expected = await readState(member.url, kinds);
    // Until the values have it, the loss of a killed member's last write cannot be told from a torn one.
    const { raftAppliedIndex } = await call(member.url, 'status', {}, await logIn(member.url));
    const values = join(member.dataDir, 'member', 'snap', 'values');
    await waitFor('the values to be committed', () => checkCatalog(values) >= Number(raftAppliedIndex));
    await member.stop(signal);

    const files = filesOf(member.dataDir);
    const random = new Random(seed);
    const damages = files.flatMap((file) => [...damagesOf(file, random)]);
    const scratch = tempDir(t);
    writeFileSync(join(scratch, 'plan'), JSON.stringify({ files, damages, expected, scratch }));
    const outcomes = await outcomesOf(join(scratch, 'plan'), damages.length);
    const judged = outcomes.map((outcome, i) => ({ ...damages[i], ...outcome }));
    const right = judged.filter(({ isRight }) => isRight);
    const refused = judged.filter((each) => each.refusal !== undefined && isNamed(each, each.refusal));
    t.diagnostic(`${judged.length} damages in ${files.length} files: ${right.length} right, ${refused.length} refused`);
    deepEqual(
      judged.filter((each) => !right.includes(each) && !refused.includes(each)),
      [],
    );
    ok(right.length > 100 && refused.length > 100);
  });
}
