// Proves: transactions, passwords and the users file are used whole, or rejected with a cause before anything is written.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '../../client/connect.js';
import { startMember } from '../../host/embed.js';

const binary = fileURLToPath(new URL('../../../bin/quoratectl.js', import.meta.url));
const dir = mkdtempSync(join(tmpdir(), 'quorate-input-'));
const member = await startMember();
const etcd = connect(member.clientUrl, { requestTimeoutMs: 60_000 });
after(async () => {
  await etcd.close();
  await member.close();
  rmSync(dir, { recursive: true });
});

async function ctl(input: string, argv: readonly string[], { staysOpen = false, env = {} } = {}): Promise<string> {
  const flags = [`--endpoints=${member.clientUrl}`, '--command-timeout=1m'];
  const { stdin, stdout, stderr } = spawn(process.execPath, [binary, ...flags, ...argv], { env });
  if (staysOpen) stdin.write(input);
  else stdin.end(input);
  return (await Promise.all([text(stdout), text(stderr)])).join('');
}

test('a transaction that would lose a part names the line, and writes nothing', async () => {
  for (const [input, error] of [
    ['\nput k "{"host": "db 1"}"\n\n\n', /text follows the closing quote.*\n.*line 2,/],
    ['\nput k 1\nput l two words\n\n\n', /at most 2 arguments.*\n.*line 3,/],
    ['\nput k "dear all\n\n\nthanks"\n\n\n', /not closed.*\n.*line 2,/],
    ['\nput k "C:\\data"\n\n\n', /invalid escape.*\n.*line 2,/],
    ['ver("k") = "0" && ver("l") = "1"\n\nput k 1\n\n\n', /one condition on each line.*\n.*line 1,/],
    ['\nput k 1\n\n\n\nput l 1', /line 6: text follows the transaction/],
    ['\nput k 1\n\n', /ends in line 4, but an empty line must end the failure requests/],
    ['\nput k 1\nget k --print-value-only\n\n\n', /does not work in a transaction/],
  ] as const)
    match(await ctl(input, ['txn']), error);
  equal(await etcd.get('k'), undefined);
});

test('blank lines may follow a transaction, and its input may stay open', async () => {
  equal(await ctl('\nput k 1\n\n\n \r\n\n ', ['txn']), 'SUCCESS\n\nOK\n');
  equal(await ctl('\nput k 2\n\n\n', ['txn'], { staysOpen: true }), 'SUCCESS\n\nOK\n');
  match(await ctl('\nput k 3\n\n\nmore', ['txn'], { staysOpen: true }), /line 5: text follows/);
});

test('an invalid variable does not fall back to the default', async () => {
  const env = { ETCDCTL_INSECURE_TRANSPORT: 'false\r' };
  match(await ctl('', ['put', 'plain', '1'], { env }), /invalid environment variable ETCDCTL_INSECURE_TRANSPORT/);
  equal(await etcd.get('plain'), undefined);
});

test('a users file with a repeated field or a wildcard changes nothing', async () => {
  const [file, root] = [join(dir, 'users.json'), join(dir, 'root')];
  writeFileSync(root, 'secret');
  for (const [fields, error] of [
    ['"prefix": "/a/",\n"prefix": "/b/"', /line 2: the field "prefix" is repeated/],
    ['"prefix": "/a/*"', /takes no wildcard/],
    ['"key": "/a/*"', /role 1: permission 1: .*takes no wildcard/],
    ['"prefix": "\\ud800"', /valid Unicode/],
  ] as const) {
    writeFileSync(file, `{"roles": [{"name": "app", "permissions": [{"access": "read", ${fields}}]}]}`);
    match(await ctl('', ['reconcile', 'users', file, `--root-password-file=${root}`]), error);
  }
  deepEqual(await etcd.auth.users(), []);
});

test('a dump and the contexts name a repeated field', async () => {
  match(
    await ctl('\n{"key":"a","value":"1","key":"b"}', ['import']),
    /line 2 .*"key" is repeated.*\nNothing was imported/,
  );
  mkdirSync(join(dir, 'quorate'));
  writeFileSync(join(dir, 'quorate', 'contexts.json'), '{"current": "",\n"current": ""}');
  match(
    await ctl('', ['context', 'list'], { env: { XDG_CONFIG_HOME: dir } }),
    /line 2: the field "current" is repeated/,
  );
});

test('a new password is the whole line, and is never empty', async () => {
  const add = ['user', 'add', 'root', '--interactive=false'];
  for (const [input, error] of [
    ['', /password is empty/],
    ['\nsecret\n', /password is empty/],
    [' \t\r\n', /password is empty/],
    ['secret\nmore\n', /line 2: text follows the password/],
  ] as const)
    match(await ctl(input, add), error);
  match(await ctl('', ['user', 'add', 'root:']), /empty password/);
  deepEqual(await etcd.auth.users(), []);

  const phrase = 'a walrus rides the night tram';
  equal(await ctl(`\ufeff${phrase}\r\n\r\n`, add), 'User root created\n');
  match(await ctl('', ['auth', 'enable']), /Authentication Enabled/);
  match(await ctl('', ['get', 'k', '--user=root:a']), /authentication failed/);
  match(await ctl('', ['user', 'passwd', 'root', '--interactive=false', `--user=root:${phrase}`]), /password is empty/);
  // The login's password comes last.
  match(await ctl(`new\nnew\n${phrase}\n`, ['user', 'passwd', 'root', '--user=root']), /Password updated/);
  ok(!(await ctl('', ['get', 'k', '--user=root:new'])).includes('Error'));
});

test('white space around a password on standard input is stripped, as in etcdctl', async () => {
  const passwd = ['user', 'passwd', 'root', '--user=root'];
  match(await ctl(' one \r\n\tone\n new \r\n', passwd), /Password updated/);
  match(await ctl(' two words \r\none\n', [...passwd, '--interactive=false']), /Password updated\nWarning: the white/);
  equal(await ctl('', ['get', 'none', '--user=root:two words']), '');
});
