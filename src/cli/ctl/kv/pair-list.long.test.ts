// Proves: a range that is printed in pages looks like one response, has one revision, and waits for a slow reader.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect } from '../../../client/connect.js';
import { startMember } from '../../../host/embed.js';
import { runCommand } from '../../command-tree.js';
import { quoratectl } from '../quoratectl.js';
import { Session } from '../session.js';

const member = await startMember();
const etcd = connect(member.clientUrl);
const keyCount = 900;
const value = 'v'.repeat(50_000);
const keys = Array.from({ length: keyCount }, (_, i) => `large/${String(i).padStart(3, '0')}`);
before(async () => {
  for (const key of keys) await etcd.put(key, value);
  for (const key of keys) await etcd.put(key.replace('large', 'small'), 'v');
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

const compactAll = async () => etcd.compact((await etcd.put('other', '')).revision);

test('pages print what one response prints, in every format', async () => {
  const styles = [[], ['--hex'], ['--print-value-only'], ['-w', 'fields'], ['-w', 'json'], ['-w', 'protobuf']];
  for (const prefix of ['large/', 'small/', 'none/'])
    for (const style of styles) {
      const paged = await ctl(['get', '--prefix', prefix, ...style]);
      const whole = await ctl(['get', '--prefix', prefix, `--limit=${keyCount}`, ...style]);
      deepEqual([paged.code, whole.code], [0, 0]);
      ok(paged.out.equals(whole.out), `${prefix} ${style.join(' ')}`);
    }
});

test('a dry run in pages prints what the deletion prints', async () => {
  for (const format of ['simple', 'fields', 'json', 'protobuf']) {
    for (const key of keys) await etcd.put(`doomed/${key}`, value);
    const line = ['del', '--prefix', 'doomed/', '--prev-kv', '-w', format];
    const [dry, real] = [await ctl([...line, '--dry-run']), await ctl(line)];
    // The revision in the header differs.
    equal(dry.out.length, real.out.length);
    ok(dry.out.subarray(200).equals(real.out.subarray(200)), format);
    if (format === 'json') equal(JSON.parse(`${dry.out}`).deleted, keyCount);
  }
});

test('a slow reader holds up the next page, and does not see later writes', async () => {
  const waitedAt: number[] = [];
  const last = keys.at(-1) as string;
  const { out } = await ctl(['get', '--prefix', 'large/'], async (printedBytes) => {
    waitedAt.push(printedBytes);
    await etcd.put(last, 'later');
  });
  await etcd.put(last, value);
  ok(out.equals(Buffer.from(keys.map((key) => `${key}\n${value}\n`).join(''))));
  const steps = waitedAt.map((bytes, i) => bytes - (waitedAt[i - 1] ?? 0));
  ok(steps.length > 3 && steps.every((bytes, i) => bytes < (i === 0 ? 25 : 9) << 20), `${steps}`);
});

test('a compaction after printing has begun is an error that says so', async () => {
  const { code, err } = await ctl(['get', '--prefix', 'large/'], compactAll);
  equal(code, 1);
  match(err, /the output is incomplete.*\n.*required revision has been compacted/);
});

test('a compaction between two pages does not fail a range of which nothing was printed yet', async (t) => {
  const { call } = Session.prototype;
  let calls = 0;
  t.mock.method(Session.prototype, 'call', async function (this: Session, ...args: Parameters<typeof call>) {
    if (++calls === 2) await compactAll();
    return call.apply(this, args);
  });
  const { code, out, err } = await ctl(['get', '--prefix', 'small/']);
  deepEqual([code, err, `${out}`.split('\n').length, calls], [0, '', 2 * keyCount + 1, 3]);
});
