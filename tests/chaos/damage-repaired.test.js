// Proves: whatever single damage one member of three has, it ends up with the same data as the others and every
// acknowledged write, or it is refused with the file and the way out. The damages are those of `damage.test.js`.
// DAMAGE_SHARD=2/5 runs the second fifth of them. DAMAGE_FLIPS and DAMAGE_SEED are as there.
import { deepEqual, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Random } from '../../dist/base/random.js';
import { checkCatalog } from '../../dist/disk/values/stopped-catalog.js';
import { startCluster } from '../harness/cluster.js';
import { tempDir } from '../harness/scope.js';
import { call, fillCompressed, fillState, logIn } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';
import { damagesOf, filesOf, isNamed, outcomesOf } from './damages.js';

const flips = Number(process.env.DAMAGE_FLIPS ?? 150);
const seed = Number(process.env.DAMAGE_SEED ?? 1);
const [shard, shards] = (process.env.DAMAGE_SHARD ?? '1/8').split('/').map(Number);
const worker = fileURLToPath(new URL('repaired-starts.js', import.meta.url));

for (const signal of ['SIGTERM', 'SIGKILL']) {
  test(`each damage is repaired or refused by name, in a directory that ${signal} has left`, async (t) => {
    const snapshots = signal === 'SIGTERM' ? ['--snapshot-count=20'] : [];
    const { members } = await startCluster(t, { flags: ['--enable-v2', '--bcrypt-cost=4', ...snapshots] });
    const [{ url, dataDir }] = members;
    await fillCompressed(url);
    await fillState(url, { users: true, v2: true });
    const { raftAppliedIndex } = await call(url, 'status', {}, await logIn(url));
    const values = join(dataDir, 'member', 'snap', 'values');
    await waitFor('the values to be committed', () => checkCatalog(values) >= Number(raftAppliedIndex));
    for (const member of members) await member.stop(member === members[0] ? signal : 'SIGKILL');

    const [victim, ...healthy] = members.map(({ name, peerUrl, dataDir }) => ({
      name,
      peerUrl,
      files: filesOf(dataDir),
    }));
    const random = new Random(seed);
    const all = victim.files.flatMap((file) => [...damagesOf(file, random, flips)]);
    const damages = all.filter((_, i) => i % shards === shard - 1);
    const scratch = tempDir(t);
    writeFileSync(join(scratch, 'plan'), JSON.stringify({ healthy, victim, damages, scratch }));
    const outcomes = await outcomesOf(worker, join(scratch, 'plan'), damages.length);

    const judged = outcomes.map((outcome, i) => ({ ...damages[i], ...outcome }));
    const refused = judged.filter((each) => each.refusal !== undefined && isNamed(each, each.refusal));
    const right = judged.filter(({ isRight }) => isRight);
    const [ofValues, ofLog] = ['values', 'log'].map(
      (cause) => right.filter(({ repaired }) => repaired === cause).length,
    );
    t.diagnostic(
      `${judged.length} of ${all.length} damages in ${victim.files.length} files: ${ofValues} repairs of the values, ` +
        `${ofLog} of the log, ${right.length - ofValues - ofLog} needed none, ${refused.length} refused`,
    );
    deepEqual(
      judged.filter((each) => !right.includes(each) && !refused.includes(each)),
      [],
    );
    // Only the number of the format cannot be guessed.
    deepEqual(
      refused.filter(({ file }) => !file.endsWith('format')),
      [],
    );
    ok(ofValues > 0 && ofLog > 0);
  });
}
