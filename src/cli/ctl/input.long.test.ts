// Proves: commands validate their input before they write, report partial writes, and move values of any legal size.
import { deepEqual, equal, match } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '../../client/connect.js';
import { startMember } from '../../host/embed.js';

const binary = fileURLToPath(new URL('../../../bin/quoratectl.js', import.meta.url));
/** Above the 2 MiB that etcdctl sends by default. */
const maxRequestBytes = 3 << 20;
const member = await startMember({ member: { maxRequestBytes, quotaBytes: Infinity } });
const etcd = connect(member.clientUrl, { requestTimeoutMs: 180_000 });
after(async () => {
  await etcd.close();
  await member.close();
});

const start = (...argv: string[]) =>
  spawn(process.execPath, [binary, `--endpoints=${member.clientUrl}`, '--command-timeout=5m', ...argv], { env: {} });

async function ctl(input: string | Buffer, ...argv: string[]): Promise<string> {
  const { stdin, stdout, stderr } = start(...argv);
  stdin.end(input);
  return (await Promise.all([text(stdout), text(stderr)])).join('');
}

const line = (key: string, value = 'v') => `${JSON.stringify({ key, value })}\n`;
const lines = (prefix: string) => Array.from({ length: 200 }, (_, i) => line(prefix + i)).join('');
const utf16 = (content: string) => Buffer.from(`\ufeff${content}`, 'utf16le');

/** Stores the largest value that the member accepts for this key, and returns it. */
async function putLargest(key: string): Promise<string> {
  for (let bytes = maxRequestBytes - key.length; ; bytes--) {
    const value = 'x'.repeat(bytes);
    if (
      await etcd.put(key, value).then(
        () => true,
        () => false,
      )
    )
      return value;
  }
}

test('a put without a value does not store the rest of its transaction', async () => {
  match(await ctl('\nput motd \nput secret 1\n\n\n', 'txn'), /put command needs/);
  equal(await etcd.get('motd'), undefined);
});

test('a condition is not taken for the password of a cluster without authentication', async () => {
  await etcd.put('owner', 'theirs');
  const txn = (head: string, ...flags: string[]) =>
    ctl(`${head}\n\nput owner mine\n\n\n`, '--user=root', ...flags, 'txn');
  const condition = 'val("owner") = "expected"';
  const mistyped = [' mod( "owner")>"9"', 'valu("owner") == "a"', 'val(owner) = expected', "val('k')='x'", 'val(k)=x'];
  for (const first of [condition, '', ...mistyped])
    match(await txn(first), /the password must come before the transaction/);
  for (const password of ['secret', 'c(a)b']) match(await txn(`${password}\n${condition}`), /FAILURE/);
  match(await txn(condition, `--password=${condition}`), /FAILURE/);
  equal((await etcd.get('owner'))?.text(), 'theirs');
});

test('import writes nothing if a line is invalid', async () => {
  match(await ctl(`${lines('typo/')}{"key":"last",}\n`, 'import'), /line 201 .*\nNothing was imported/);
  equal(await etcd.count({ prefix: 'typo/' }), 0);
});

test('import reports what it wrote before the cluster refused a key', async () => {
  const printed = await ctl(lines('half/') + line('half/big', 'x'.repeat(maxRequestBytes)), 'import');
  match(printed, /^put 200 keys\nError: .*too large\nThe import stopped at key half\/big\./);
  equal(await etcd.count({ prefix: 'half/' }), 200);
});

test('import rejects a dump without values, unless it is told otherwise', async () => {
  await ctl(line('dump/a') + line('dump/b') + line('dump/empty', ''), 'import');
  const dump = await ctl('', 'get', 'dump/', '--prefix', '--keys-only', '-w', 'json');
  for (const flags of [[], ['--keep-existing']])
    match(await ctl(dump, 'import', ...flags), /^Error: the input has no values/);
  equal(await ctl('', 'get', 'dump/a'), 'dump/a\nv\n');
  equal(await ctl(dump, 'import', '--allow-empty-values'), 'put 3 keys\n');
  equal(await ctl('', 'get', 'dump/a'), 'dump/a\n\n');
});

test('import reads pretty-printed JSON', async () => {
  const pretty = (key: string) => `${JSON.stringify({ key, value: '}' }, null, 2)}\n`;
  equal(await ctl(pretty('a') + pretty('b'), 'import'), 'put 2 keys\n');
  match(await ctl(`${pretty('a')}{\n`, 'import'), /line 5 is not/);
});

test('import writes the largest value that a put accepts', async () => {
  const largest = line('largest', await putLargest('largest'));
  equal(await ctl(largest, 'import'), 'put 1 key\n');
  equal(await ctl(largest, 'import', '--keep-existing'), 'put 0 keys; left out: 1 already existed\n');
  await etcd.delete('largest');
  equal(await ctl(largest, 'import', '--keep-existing'), 'put 1 key\n');
});

test('make-mirror copies values that do not fit into one transaction', async (t) => {
  const value = await putLargest('src/1');
  await etcd.put('src/2', value);
  await using watch = etcd.watch('dst/2');
  await watch.ready;
  const mirror = start('make-mirror', '--prefix=src/', '--dest-prefix=dst/', member.clientUrl);
  t.after(() => mirror.kill());
  await Promise.race([watch[Symbol.asyncIterator]().next(), once(mirror, 'exit')]);
  equal(await etcd.count({ prefix: 'dst/' }), 2);
});

test('lines on standard input may be UTF-16, and invalid text is refused', async () => {
  equal(await ctl(utf16('\r\nput wide é\r\n\r\n\r\n'), 'txn'), 'SUCCESS\n\nOK\n');
  equal(await ctl('', 'get', 'wide'), 'wide\né\n');
  match(await ctl(Buffer.from('\nput a é\n\n\n', 'latin1'), 'txn'), /standard input: line 2: invalid UTF-8/);
  match(await ctl(Buffer.from('pw\n', 'utf16le'), 'user', 'add', 'ada', '--interactive=false'), /a zero byte/);
  deepEqual(await etcd.auth.users(), []);
});

test('a suggested command quotes and separates its arguments', async () => {
  await etcd.put('-a b', '');
  match(
    await ctl('', 'check', 'datascale', '--prefix=-a b'),
    /quoratectl --endpoints=\S+ del --prefix -- '-a b' first/,
  );
});

test('endpoint status shows that a member has no quota', async () => {
  match(await ctl('', 'endpoint', 'status'), /%, unlimited, true/);
});
