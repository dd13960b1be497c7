// Proves: a password is hidden wherever it is typed, also in a mistyped command, and nothing else is hidden.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from '../../src/cli/command-tree';
import { bool, text } from '../../src/cli/flags';
import { mayHaveSecret, redactCommand } from './secrets';

const command = (use: string, more: Partial<Command> = {}): Command => ({ use, short: '', flags: [], ...more });
const root = command('quoratectl', {
  flags: [text('user', ''), text('password', ''), text('endpoints', ''), { ...text('write-out', ''), short: 'w' }],
  commands: [
    command('get', { flags: [bool('show-secrets', ''), bool('prefix', '')] }),
    command('put'),
    command('snapshot'),
    command('user', {
      commands: [
        command('add', { flags: [bool('no-password', ''), text('new-user-password', '')] }),
        command('passwd'),
        command('grant-role'),
      ],
    }),
  ],
});
const redact = (line: string, input?: string) => redactCommand(root, line.split(' '), input);

test('passwords are hidden', () => {
  for (const shown of [
    ...['user add bob:***', 'u a -w json bob:***', 'user add -- bob:***', 'user add bob ***', 'user passwd bob ***'],
    ...[
      'user bob:***',
      'user create bob:***',
      'user create bob ***',
      'usr add bob:***',
      'sudo etcdctl user add bob:***',
    ],
    ...['user add bob --new-user-password ***', 'user add bob --new-user-pasword=***', 'user add --no-pw bob:***'],
    ...['get a --user root:***', '--user=root:*** get a', 'get a -u root:***', 'get a -uroot:***', 'get --usr=a:***'],
    ...[
      'get a --password ***',
      'get a --pasword ***',
      'get a -p ***',
      'get a -password=***',
      'get --auth-jwt-token ***',
    ],
    ...['ETCDCTL_PASSWORD=*** etcdctl get a', 'env ETCDCTL_USER=root:*** etcdctl get a', 'snapshot --dest-user a:***'],
    ...['get a --endpoints=http://root:***@host', 'user add bob:*** ***', 'user add --x=1 bob:***'],
  ]) {
    const line = shown.replaceAll('***', 'hunter2');
    const found = redact(line).text;
    ok(found !== undefined && !found.includes('hunter2'), `${line} is shown as ${found}`);
    if (!/^user (add --no-pw|create bob \*)/.test(shown)) equal(found, shown);
    ok(mayHaveSecret(`${line} | cat`), line);
  }
});

test('so is input that holds one', () => {
  for (const line of ['user add bob', 'user passwd bob', 'put a --user=root'])
    equal(redact(line, 'hunter2\n').text, `${line} <<'EOF'\n***\nEOF`);
});

test('messages do not repeat a password, and keep words that only resemble it', () => {
  equal(redact('user bob:a"b').hideIn('unknown command "bob:a\\"b"'), 'unknown command "bob:***"');
  equal(redact('user add tim:tim').hideIn('User tim created'), 'User tim created');
  equal(redact('user add tim --new-user-password tim').hideIn('User tim created'), 'User tim created');
});

test('other commands stay as they were typed', () => {
  for (const line of [
    ...['get --show-secrets a', 'get --prefix user', 'put user add', 'put a:b c:d', 'get a --user root'],
    ...['user add bob', 'user add --no-password bob', 'user grant-role bob app', 'get a --password-file f'],
  ])
    equal(redact(line).text, undefined, line);
  equal(redact('put a', 'text\n').text, undefined);
  for (const line of ['get secret/a | jq', 'put a "b', 'user list | wc']) equal(mayHaveSecret(line), false, line);
});
