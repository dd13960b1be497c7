// Proves: a password that is asked for goes together with a command's other input, in a terminal and through a pipe.
import { equal, match } from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { after, test } from 'node:test';
import { shellWord } from '../../dist/base/text/shell-word.js';
import { startMember } from '../harness/member.js';
import { outputOf } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { waitFor } from '../harness/wait.js';

const member = await startMember({ after }, { flags: ['--bcrypt-cost=4'] });
const ctl = (...words) => commandOf('quoratectl', `--endpoints=${member.url}`, ...words);
await outputOf(ctl('user', 'add', 'root:secret'));
await outputOf(ctl('auth', 'enable'));

for (const [command, typed, wanted] of [
  ['txn -i', '\nput a b\n\n\n', /SUCCESS/],
  ['put a', 'value\n\x04', /OK/],
  ['export > /dev/null', '', /^Password: /],
])
  test(`${command} in a terminal`, async (t) => {
    const line = `${ctl('--user=root').map(shellWord).join(' ')} ${command}`;
    const terminal = spawn('script', ['-qec', line, '/dev/null']);
    t.after(() => terminal.kill());
    let shown = '';
    terminal.stdout.on('data', (chunk) => (shown += chunk));
    const closed = new Promise((resolve) => terminal.on('close', resolve));
    await waitFor('the prompt', () => shown.includes('Password: '), 20_000);
    terminal.stdin.write('typo\x15secret\r');
    await waitFor('the end of the prompt', () => shown.includes('Password: \r\n'));
    terminal.stdin.write(typed);
    equal(await closed, 0);
    match(shown, wanted);
  });

test('a piped password comes before a transaction', () => {
  const [program, ...args] = ctl('--user=root', 'txn');
  const input = 'secret\n\nput a b\n\n\n';
  for (const flags of [[], ['-i']])
    match(spawnSync(program, [...args, ...flags], { input, encoding: 'utf8' }).stdout, /SUCCESS/);
});
