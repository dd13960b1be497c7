// Proves: quoratectl's commands work on a member, in every format, and fail with the exit codes that scripts know. The
// suite `tests/differential/ctl` compares every text with etcdctl.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { productVersion } from '../../base/version.js';
import { startTestedMember, type TestedMember } from '../../host/fixtures/member.js';
import { outcomeOf } from '../fixtures/outcome.js';
import { run as runCtl } from './quoratectl.js';

const binary = fileURLToPath(new URL('../../../bin/quoratectl.js', import.meta.url));
const home = mkdtempSync(join(tmpdir(), 'quorate-ctl-test-'));
let member: TestedMember;

before(async () => {
  member = await startTestedMember();
});

after(async () => {
  await member.close();
  rmSync(home, { recursive: true });
});

/** A busy machine may need more than the usual five seconds. */
const flags = () => [`--endpoints=${member.clientUrl}`, '--command-timeout=5m'];
const run = (...argv: string[]) => outcomeOf((output) => runCtl([...argv, ...flags()], output));

const out = async (...argv: string[]) => (await run(...argv)).out;

/** Runs quoratectl as a child process, so that it can be given standard input. */
function type(input: string, ...argv: string[]): Promise<{ readonly code: number | null; readonly out: string }> {
  const child = spawn(process.execPath, [binary, ...argv, ...flags()], { env: {} });
  child.stdin.end(input);
  let text = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      text += chunk;
    });
  return new Promise((resolve) => child.on('close', (code) => resolve({ code, out: text })));
}

test('the state of a new member', async () => {
  match(await out('endpoint', 'status'), /^http.*, 3\.\d\.\d+, .* k?B, .* k?B, \d+%, .*, true, false, /);
});

test("a mistake gets a hint after etcdctl's own text, and keeps its exit code", async () => {
  const hints = {
    docter: 'did you mean "quoratectl doctor"?',
    'member lst': 'did you mean "quoratectl member list"?',
    'get a --prefx': 'did you mean --prefix?',
    'get a -prefix': 'did you mean --prefix?',
    'get a --max-recv-bytes 8MiB': 'expected a number of bytes without a unit: 8MiB is 8388608.',
    'get a --dial-timeout 5': 'expected a duration with a unit, such as 500ms, 5s or 1h30m.',
  };
  for (const [line, hint] of Object.entries(hints)) {
    const { code, err } = await run(...line.split(' '));
    deepEqual([code, err.trimEnd().split('\n').at(-1)], [1, `Hint: ${hint}`]);
  }
  const { code, err } = await run('export', 'nothing', '-w', 'table');
  deepEqual([code, err], [0, 'Warning: --write-out is ignored, because this command has only one output format.\n']);
  match((await run('get', 'a', '--user=root:secret ')).err, /^Warning: the password ends with white space/);
});

test('a pair in each format', async () => {
  equal(await out('put', 'a', '1'), 'OK\n');
  equal(await out('put', 'a', '<2>', '--prev-kv'), 'OK\na\n1\n');
  equal(await out('get', 'a'), 'a\n<2>\n');
  equal(await out('get', 'a', '--hex'), '\\x61\n\\x3c\\x32\\x3e\n');
  match(
    await out('get', 'a', '-w', 'json'),
    /"kvs":\[\{"key":"YQ==","create_revision":2,.*"value":"PDI\+"\}\],"count":1\}\n$/,
  );
  match(await out('get', 'a', '-w', 'fields'), /\n"Key" : "a"\n"CreateRevision" : 2\n/);
  deepEqual(await run('get', 'a', '-w', 'table'), {
    code: 4,
    out: '',
    err: 'Error: table not supported as output format\n',
  });
});

test('failures have their exit codes', async () => {
  const codes = async (...lines: string[]) =>
    Promise.all(lines.map(async (line) => (await run(...line.split(' '))).code));
  deepEqual(await codes('get', 'get a --rev 999', 'get a -w yaml', 'lease revoke 1', 'nothing'), [128, 1, 4, 1, 1]);
  const { code, err } = await run('put', 'a', '1', '--lease', '77');
  deepEqual([code, err], [1, 'Error: etcdserver: requested lease not found\n']);
});

test('commands that etcdctl once had for files name the tool that has them', async () => {
  const { code, err } = await run('snapshot', 'restore', 'x.db', '--data-dir', 'x');
  equal(code, 128);
  match(err, /use quorateutl snapshot restore\n$/);
  equal((await out('snapshot', '--help')).includes('restore'), false);
});

test('a time limit in the environment holds for streams too', async () => {
  process.env.ETCDCTL_COMMAND_TIMEOUT = '-1s';
  const late = async (...argv: string[]) => {
    const { err } = await outcomeOf((output) => runCtl([...argv, `--endpoints=${member.clientUrl}`], output));
    match(err, /Error: context deadline exceeded\n$/, argv.join(' '));
  };
  try {
    await late('get', 'a');
    await late('get', 'a', '--stream');
    await late('snapshot', 'save', join(home, 'late.db'), '--allow-stale');
  } finally {
    delete process.env.ETCDCTL_COMMAND_TIMEOUT;
  }
});

test('a transaction comes from standard input', async () => {
  const done = await type('value("txn") = ""\n\n\nput txn "two words"\nget txn\n\n', 'txn');
  deepEqual(done, { code: 0, out: 'FAILURE\n\nOK\n\ntxn\ntwo words\n' });
  const cut = await type('\nput txn "half', 'txn');
  const hint = 'Hint: the input ends in line 2, but an empty line must end the success requests.';
  deepEqual(cut, { code: 3, out: `Error: EOF\n${hint}\n` });
  deepEqual(await type('piped', 'put', 'from-input'), { code: 0, out: 'OK\n' });
});

test('a snapshot is complete when it has its name', async () => {
  const path = join(home, 'backup.db');
  match(await out('snapshot', 'save', path), /^Snapshot saved at .*\nServer version 3\.\d+/);
  equal(readFileSync(path).length % 512, 32);
  equal(existsSync(`${path}.part`), false);
});

test('a snapshot is complete even if the disk takes a write in parts', async (t) => {
  const path = join(home, 'parts.db');
  const file = await open(path, 'w');
  const methods = Object.getPrototypeOf(file);
  await file.close();
  const { write } = methods;
  t.mock.method(methods, 'write', function (this: unknown, bytes: Uint8Array) {
    return write.call(this, bytes.subarray(0, bytes.length / 2));
  });
  match(await out('snapshot', 'save', path), /^Snapshot saved at /);
  const saved = readFileSync(path);
  deepEqual(saved.subarray(-32), createHash('sha256').update(saved.subarray(0, -32)).digest());
});

test('exported keys can be imported, and bytes stay as they are', async () => {
  await type('\u0000\u0001', 'put', 'data/raw');
  await out('put', 'data/text', '{"a":"é"}');
  const lease = /lease (\w+)/.exec(await out('lease', 'grant', '100'))?.[1] ?? '';
  await out('put', 'data/leased', 'x', '--lease', lease);
  const exported = await out('export', 'data/');
  match(exported, /^\{"key":"data\/leased","value":"x","lease":"\w{16}"\}\n/);
  const file = join(home, 'data.jsonl');
  writeFileSync(file, exported);
  await out('del', '--prefix', 'data/');
  await out('put', 'data/text', 'kept');
  equal(await out('import', file, '--keep-existing'), 'put 1 key; left out: 1 already existed, 1 had a lease\n');
  equal(await out('get', '--prefix', 'data/'), 'data/raw\n\u0000\u0001\ndata/text\nkept\n');
  equal(await out('import', file), 'put 2 keys; left out: 1 had a lease\n');
  equal(await out('get', 'data/text', '--print-value-only'), '{"a":"é"}\n');
  const twice = '{"key":"data/text","value":"1"}\n{"key":"data/text","value":"2"}\n';
  for (const name of [[], ['-']]) deepEqual(await type(twice, 'import', ...name), { code: 0, out: 'put 2 keys\n' });
  equal(await out('get', 'data/text', '--print-value-only'), '2\n');
  match((await type('{"key":"x"}', 'import')).out, /line 1 is not \{"key":"...","value":"..."\}/);
  const many = Array.from({ length: 300 }, (_, i) => `{"key":"many/${i}","value":"é"}\r\n`).join('');
  equal((await type(`\ufeff${many}`, 'import', '--keep-existing')).out, 'put 300 keys\n');
  const ofEtcdctl = await out('get', 'many/', '--prefix', '-w', 'json');
  writeFileSync(file, await out('get', 'many/', '--prefix', '--limit=1', '-w', 'json'));
  match((await run('import', file)).err, /only the first keys of its range/);
  await out('del', 'many/', '--prefix');
  equal((await type(ofEtcdctl, 'import')).out, 'put 300 keys\n');
  equal(await out('get', 'many/299'), 'many/299\né\n');
  await out('del', 'many/', '--prefix');
  writeFileSync(file, many, 'latin1');
  match((await type('', 'import', file)).out, /line 1 is not UTF-8/);
});

test('import overwrites a key with a lease only if it is told to', async () => {
  const lease = /lease (\w+)/.exec(await out('lease', 'grant', '600'))?.[1];
  await out('put', 'detached/a', 'old', `--lease=${lease}`);
  const file = join(home, 'detached.jsonl');
  writeFileSync(file, '{"key":"detached/a","value":"1"}\n{"key":"detached/b","value":"1"}\n');
  equal((await run('import', file, '--keep-existing')).err, '');
  match((await run('import', file)).err, /did not overwrite 1 key with a lease:\n {2}detached\/a\n/);
  equal((await run('import', file, '--force-leased')).err, '');
  equal((await run('import', file)).err, '');
});

test('history and diff tell what has changed', async () => {
  await out('put', 'story/a', 'one');
  const revision = Number(/"Revision" : (\d+)/.exec(await out('get', 'story/a', '-w', 'fields'))?.[1]);
  await out('put', 'story/a', 'two');
  await out('put', 'story/b', 'new');
  await out('del', 'story/a');
  const lines = [`${revision}  one`, `${revision + 1}  two`, `${revision + 3}  (deleted)`];
  const undated = (await out('history', 'story/a')).replace(/ {2}\d{4}-\S+Z {2}-/g, '');
  equal(undated, lines.map((line) => `revision ${line}\n`).join(''));
  equal(await out('history', 'story/none'), '');
  deepEqual(await run('diff', `${revision}`, '--prefix', 'story/'), {
    code: 1,
    out: '- story/a  one\n+ story/b  new\n',
    err: '',
  });
  const changed = '- story/a  one\n+ story/a  two\n';
  equal(await out('diff', `${revision}`, `${revision + 1}`, '--prefix', 'story/'), changed);
  equal((await run('diff', `${revision}`, `${revision}`)).code, 0);
  for (const now of ['now', '--time=0s'])
    equal(await out('diff', now, `${revision}`, '--prefix=story/a'), '+ story/a  one\n');
  match((await run('diff', 'yesterday')).err, /"yesterday" is not a time such as/);
  equal(await out('export', 'story/', `--rev=${revision}`), '{"key":"story/a","value":"one"}\n');
});

test('history dates each change, and get reads a key as it was then', async () => {
  const changes = async (...flags: string[]) =>
    (await out('history', 'dated', '-w', 'json', ...flags))
      .split('\n')
      .flatMap((line) => (line ? JSON.parse(line) : []));
  const beforeMs = Date.now();
  await out('put', 'dated', 'one');
  const [first] = await changes();
  ok(Date.parse(first.notBefore) <= Date.now() && Date.parse(first.notAfter) >= beforeMs, JSON.stringify(first));
  deepEqual([first.type, first.key, first.value, first.user], ['put', 'dated', 'one', '']);
  const lease = /lease (\w+)/.exec(await out('lease', 'grant', '600'))?.[1] ?? '';
  await out('put', 'dated', 'two', `--lease=${lease}`);
  await out('lease', 'revoke', lease);
  const later = await changes('--since', first.notAfter);
  deepEqual(
    later.map(({ type, user, leaseEnded }) => [type, user, leaseEnded]),
    [
      ['put', '', undefined],
      ['delete', undefined, true],
    ],
  );
  match(await out('history', 'dated'), /Z {2}\(lease ended\) {2}\(deleted\)\n$/);
  deepEqual(await changes('--since', later[1].notAfter), []);
  deepEqual(await run('get', 'dated', '--time', first.notAfter), {
    code: 0,
    out: 'dated\none\n',
    err: `Reading revision ${first.revision}, which was current at ${first.notAfter}.\n`,
  });
  equal((await run('get', 'dated', '--time', later[1].notAfter)).out, '');
  for (const [flags, error] of [
    [['--time=2020-01-01T00:00Z'], /the revision at 2020-01-01T00:00:00.000Z is unknown/],
    [['--time=soon'], /--time: "soon" is not a time/],
    [['--time='], /--time: "" is not a time/],
    [['--time=now', '--rev=2'], /cannot be set at the same time/],
    [[`--time=${new Date(Date.now() + 55_000).toISOString()}`], /in the future/],
  ] as const) {
    const { code, out: printed, err } = await run('get', 'dated', ...flags);
    deepEqual([code > 0, printed], [true, '']);
    match(err, error);
  }
});

test('a history that the user may not read is refused', async (t) => {
  const secured = await startTestedMember();
  t.after(() => secured.close());
  const open = (...argv: string[]) =>
    outcomeOf((output) => runCtl([...argv, `--endpoints=${secured.clientUrl}`, '--command-timeout=5m'], output));
  const as = (user: string, ...argv: string[]) => open(...argv, `--user=${user}`);
  await open('put', 'bob/x', '1');
  await open('user', 'add', 'root:pw');
  await open('user', 'grant-role', 'root', 'root');
  await open('user', 'add', 'ada:pw');
  equal((await open('auth', 'enable')).code, 0);
  const denied = { code: 1, out: '', err: 'Error: etcdserver: permission denied\n' };
  deepEqual(await as('ada:pw', 'get', 'bob/x'), denied);
  deepEqual(await as('ada:pw', 'history', 'bob/x'), denied);
  match((await as('root:pw', 'history', 'bob/x')).out, /^revision \d+ {2}\S+Z {2}- {2}1\n$/);
  // With --rev, the mirror skips the initial copy and starts with a watch.
  deepEqual(await as('ada:pw', 'make-mirror', '--prefix=bob/', '--rev=2', member.clientUrl), denied);
});

/** Retries a command while it reports slow responses, which a busy machine can cause. */
async function runInTime(...argv: string[]) {
  for (;;) {
    const outcome = await run(...argv);
    if (!/ ms to answer\.$| does not answer | down$/m.test(outcome.out)) return outcome;
  }
}

test('a prefix can be any bytes', { skip: process.platform !== 'linux' }, async () => {
  const revision = /"Revision" : (\d+)/.exec(await out('get', 'a', '-w', 'fields'))?.[1] ?? '';
  await type('{"key64":"/y9r","value":"1"}', 'import');
  // Node cannot pass binary arguments to a child process.
  const line = `exec "$0" "$@" --prefix "$(printf '\\377')"`;
  const running = promisify(execFile)('sh', ['-c', line, process.execPath, binary, 'diff', revision, ...flags()]);
  await rejects(running, { code: 1, stdout: '+ \\xff/k  1\n' });
});

test('a member alone is well, and top shows it', { timeout: 300_000 }, async () => {
  deepEqual(await runInTime('doctor'), {
    code: 0,
    out: `All is well with the only member.\nReleases: Quorate ${productVersion} on default.\n`,
    err: '',
  });
  match((await runInTime('top')).out, /^1 of 1 members up .*\n\nMEMBER .*\ndefault +leader /);
});
