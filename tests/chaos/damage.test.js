// Proves: whatever single damage a data directory has, a start either serves exactly the right data or is refused with
// the file and the way out. Bits are flipped throughout each file, each sector is zeroed, and each file is cut at many
// lengths and removed. DAMAGE_FLIPS sets the number of random flips per file, and DAMAGE_SEED chooses them.
import { deepEqual, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Random } from '../../dist/base/random.js';
import { checkCatalog, readCatalog } from '../../dist/disk/values/stopped-catalog.js';
import { Member } from '../harness/member.js';
import { tempDir } from '../harness/scope.js';
import { call, fillCompressed, fillState, logIn, readState } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';
import { damagesOf, filesOf, isNamed, outcomesOf } from './damages.js';

const flips = Number(process.env.DAMAGE_FLIPS ?? 150);
const seed = Number(process.env.DAMAGE_SEED ?? 1);
const kinds = { users: true, v2: true };
const worker = fileURLToPath(new URL('damaged-starts.js', import.meta.url));

for (const signal of ['SIGTERM', 'SIGKILL']) {
  test(`no damage has a third outcome, in a directory that ${signal} has left`, async (t) => {
    // With snapshots, the log alone cannot rebuild the values. Without them, it can.
    const snapshots = signal === 'SIGTERM' ? ['--snapshot-count=20'] : [];
    const member = await Member.create(t, { flags: ['--enable-v2', '--bcrypt-cost=4', ...snapshots] });
    await member.start().ready();
    await fillCompressed(member.url);
    await fillState(member.url, kinds);
    const expected = await readState(member.url, kinds);
    // Until the values have it, the loss of a killed member's last write cannot be told from a torn one.
    const { raftAppliedIndex } = await call(member.url, 'status', {}, await logIn(member.url));
    const values = join(member.dataDir, 'member', 'snap', 'values');
    await waitFor('the values to be committed', () => checkCatalog(values) >= Number(raftAppliedIndex));
    await member.stop(signal);

    ok(readCatalog(values)[0].index.dictionaryBytes > 0);
    const files = filesOf(member.dataDir);
    const random = new Random(seed);
    const damages = files.flatMap((file) => [...damagesOf(file, random, flips)]);
    const scratch = tempDir(t);
    writeFileSync(join(scratch, 'plan'), JSON.stringify({ files, damages, expected, scratch }));
    const outcomes = await outcomesOf(worker, join(scratch, 'plan'), damages.length);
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
