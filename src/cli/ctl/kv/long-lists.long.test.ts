// Proves: `get --stream` and `del --dry-run` print a long list in parts, wait for their reader, and show one revision.
import { equal, ok } from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect } from '../../../client/connect.js';
import { startMember } from '../../../host/embed.js';
import { runCommand } from '../../command-tree.js';
import { quoratectl } from '../quoratectl.js';

const member = await startMember();
const etcd = connect(member.clientUrl);
const keyCount = 400;
const value = 'v'.repeat(50_000);
const keys = Array.from({ length: keyCount }, (_, i) => `large/${String(i).padStart(3, '0')}`);
before(async () => {
  for (const key of keys) await etcd.put(key, value);
});
after(async () => {
  await etcd.close();
  await member.close();
});

/** `whileWaiting` runs whenever the command waits for its reader. */
async function ctl(argv: string[], whileWaiting?: (printedBytes: number) => Promise<unknown>) {
  const parts: Buffer[] = [];
  let err = '';
  const code = await runCommand(quoratectl, [`--endpoints=${member.clientUrl}`, '--command-timeout=1m', ...argv], {
    out: (text) => void parts.push(Buffer.from(text)),
    err: (text) => (err += text),
    drained: async () => void (await whileWaiting?.(parts.reduce((sum, { length }) => sum + length, 0))),
  });
  return { code, out: Buffer.concat(parts), err };
}

const pairsText = keys.map((key) => `${key}\n${value}\n`).join('');

for (const [line, expected] of [
  ['get --stream', pairsText],
  ['del --dry-run --prev-kv', `${keyCount}\n${pairsText}`],
] as const)
  test(`${line} waits for its reader after each part, and does not see later writes`, async () => {
    const waitedAt: number[] = [];
    const last = keys.at(-1) as string;
    const { code, out } = await ctl([...line.split(' '), '--prefix', 'large/'], async (printedBytes) => {
      waitedAt.push(printedBytes);
      await etcd.put(last, 'later');
    });
    await etcd.put(last, value);
    equal(code, 0);
    ok(out.equals(Buffer.from(expected)));
    const parts = waitedAt.map((bytes, i) => bytes - (waitedAt[i - 1] ?? 0));
    ok(parts.length > 3 && parts.every((bytes) => bytes < 8 << 20), `${parts}`);
  });
