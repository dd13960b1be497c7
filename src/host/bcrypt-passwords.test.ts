// Proves: passwords are hashed as by Go's bcrypt. Clients take turns, no client can queue without limit, and a name that
// does not exist costs as much work as a wrong password.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { isSamePassword } from '../auth/passwords.js';
import { BcryptPasswords } from './bcrypt-passwords.js';
import type { PasswordTask } from './password-worker.js';
import { canReserveFreely } from './process/process-stats.js';

const cost = 4;
const from = (peer: string) => ({ peer, ended: false });
const client = from('127.0.0.1:1');
const longest = 'x'.repeat(72);

/** Created by `bcrypt.GenerateFromPassword` of golang.org/x/crypto v0.52.0. */
const hashesOfGo: readonly (readonly [password: string, hash: string])[] = [
  ['', '$2a$04$oSrRVLzCzfDQQjdjAv7XIOkyfGMbiirSMNttkImFAOQx11U74dJpW'],
  ['a', '$2a$04$wn5U69Qz/.da2MIXrtunPu/mrmXy7NiTeKVqo1Opcrxjfna1K2qIC'],
  ['hunter2', '$2a$04$rin51HNnKSMeD1i1uYui7OHFi4xj7YDuoOUr7mo.73I.2tRXhPyia'],
  ['a\0b', '$2a$04$74hyaeMtMPx3GRGfd4ZzZeIqL0OBdC/uGv.dUiAPI8h.3ae4SnyTi'],
  ['a\0', '$2a$04$n8VvHhcf3o9Tyirs31c0TO56thU8DzIceY5ZzQoornBANDFlJXWwu'],
  ['pässwörd 🔑', '$2a$04$RKwd92L0bQiP5/U7Kq/ssuspt.iZ69YLlfg0jwPq.9EZsR8CG2r2G'],
  ['x'.repeat(71), '$2a$04$/sBpBC1okc2yBveVPP3xpu3uZ65TOKbxRCA0QAihZiDoCjB9kpo16'],
  [longest, '$2a$04$7plBtahLk08Nm8x3fXiod./wlTA0v62e06KdwPgoC3POYlXB8Sttu'],
  ['é'.repeat(36), '$2a$04$OOKyft6zltY2MWD9zhpOb.G0HN9aTpfF./ERiHT9S0paH/BKJH07G'],
];

function passwordsFor(onResult = () => {}): BcryptPasswords {
  // A small member has two threads on any machine.
  const passwords = new BcryptPasswords(cost, onResult, 1);
  after(() => passwords.close());
  return passwords;
}
const passwords = passwordsFor();
const check = (password: string, hash: string | undefined) =>
  new Promise((resolve) => passwords.check(client, password, hash, resolve));
const hash = (password: string) =>
  new Promise<string>((resolve) => passwords.hash(client, password, (hashed = '') => resolve(hashed)));

test('a password that is set again gets a new hash, which shows that it is the same', async () => {
  for (const [password, present] of hashesOfGo) {
    const again = (text: string) =>
      new Promise<string | undefined>((resolve) => passwords.hash(client, text, resolve, present));
    const [same, other] = [await again(password), await again('other')];
    deepEqual([isSamePassword(present, same), isSamePassword(present, other)], [true, false]);
    equal(isSamePassword(present, `${present.slice(0, 29)}${other?.slice(29)}`), false, 'a fixed salt proves nothing');
    ok(same !== present && (await check(password, same)));
  }
});

test('hashes of Go are accepted for their password and no other', async () => {
  for (const [password, hashed] of hashesOfGo) {
    equal(await check(password, hashed), true, password);
    equal(await check(password.slice(0, -1) || 'b', hashed), false, password);
    // Go, too, ignores what follows the first 72 bytes.
    equal(await check(`${password}y`, hashed), Buffer.byteLength(password) === 72, password);
  }
});

test('hashes of other tools are read as Go reads them', async () => {
  const [head, salt, sum] = ['$2a$04$', 'rin51HNnKSMeD1i1uYui7O', 'HFi4xj7YDuoOUr7mo.73I.2tRXhPyia'];
  const accepted = [
    ...['\n', '\r\n', '  ', '\0\0'].map((end) => head + salt + sum + end),
    ...['$2y$04$', '$2$04$', '$2z$04$'].map((other) => other + salt + sum),
    `${head}${salt.slice(0, -1)}P${sum}`,
  ];
  for (const stored of accepted)
    deepEqual([await check('hunter2', stored), await check('b', stored)], [true, false], stored);
  for (const other of [' $2a$04$', '$3a$04$', '$2a$03$', '$2a$99$'])
    equal(await check('hunter2', other + salt + sum), false, other);
  equal(await check('hunter2', head + salt + sum.slice(0, -1)), false);
});

test('our hashes have the version of Go, and a new salt each time', async () => {
  for (const [password] of hashesOfGo) {
    const [first, second] = [await hash(password), await hash(password)];
    match(first, /^\$2a\$04\$[./A-Za-z0-9]{53}$/);
    ok(first !== second);
    equal(await check(password, first), true);
    equal(await check('another', first), false);
  }
});

test('a user who does not exist, or has no valid hash, costs as much work as a wrong password', async (t) => {
  const sent = t.mock.method(Worker.prototype, 'postMessage');
  for (const hashed of [hashesOfGo[2]?.[1], undefined, '', 'garbage', '$2a$04$short'])
    equal(await check('wrong', hashed), false);
  const tasks = sent.mock.calls.map(({ arguments: [task] }) => task as PasswordTask);
  equal(tasks.length, 5);
  for (const task of tasks)
    match(task.kind === 'check' ? task.hash : '', /^\$2a\$04\$[./A-Za-z0-9]{21}[.Oeu][./A-Za-z0-9]{31}$/);
});

test('programs that log in together cost one check for each thread, but guesses cost one each', async (t) => {
  const sent = t.mock.method(Worker.prototype, 'postMessage');
  const [password = '', hashed] = hashesOfGo[2] ?? [];
  const results = await Promise.all(Array.from({ length: 250 }, () => check(password, hashed)));
  deepEqual([[...new Set(results)], sent.mock.callCount()], [[true], 2]);
  await Promise.all([password, 'a', password].map((guess) => check(guess, hashed)));
  equal(sent.mock.callCount(), 5);
});

test('a host that sends wrong passwords gets all threads, because honest clients may share its address', async (t) => {
  const sent = t.mock.method(Worker.prototype, 'postMessage');
  const guesses = Array.from({ length: 10 }, () => check('wrong', undefined));
  equal(sent.mock.callCount(), 2);
  await Promise.all(guesses);
});

test('hosts take turns, whatever the number of their connections', async () => {
  const order: string[] = [];
  const checks = ['[::1]:1', '[::1]:2', '[::1]:3', '10.0.0.2:1'].map(
    (peer) => new Promise((resolve) => passwords.check(from(peer), 'a', undefined, () => resolve(order.push(peer)))),
  );
  await Promise.all(checks);
  deepEqual(order, ['[::1]:1', '[::1]:2', '10.0.0.2:1', '[::1]:3']);
});

test('only the host that fills the queue is refused, and the passwords of clients that have gone are skipped', async () => {
  const guesses = Array.from({ length: 5002 }, () => from('127.0.0.1:1'));
  const checked: unknown[] = [];
  for (const guess of guesses) passwords.check(guess, 'a', undefined, (right) => checked.push(right));
  equal(await check('a', undefined), undefined);
  const other = new Promise((resolve) => passwords.check(from('10.0.0.2:1'), 'a', undefined, resolve));
  for (const guess of guesses) guess.ended = true;
  equal(await other, false);
  equal(await check('a', undefined), false, 'there is room again');
  ok(checked.length <= 2 && !checked.includes(true), 'only those that had a thread were checked');
});

test('each result begins a turn of the server, and nothing comes after the end', async () => {
  let results = 0;
  const own = passwordsFor(() => results++);
  const outcomes: unknown[] = [];
  await new Promise<void>((resolve) =>
    own.hash(client, 'a', (hashed) => {
      outcomes.push(results, typeof hashed);
      resolve();
    }),
  );
  await new Promise(setImmediate);
  deepEqual([...outcomes, results], [0, 'string', 1]);
  own.check(client, 'a', undefined, () => outcomes.push('late'));
  await own.close();
  await new Promise(setImmediate);
  equal(outcomes.length, 2);
});

for (const fails of [false, true])
  test(`the first password ${fails ? 'replaces a prepared thread that has failed' : 'uses the prepared thread'}`, {
    skip: !canReserveFreely(),
  }, async (t) => {
    const started = t.mock.method(Worker.prototype, 'unref').mock;
    const own = passwordsFor();
    own.prepare();
    const thread = started.calls[0]?.this as Worker;
    if (fails) thread.emit('error', new Error('Cannot find module'));
    own.prepare();
    equal(started.callCount(), 1);
    equal(await new Promise((resolve) => own.check(client, 'wrong', undefined, resolve)), false);
    equal(started.callCount(), fails ? 2 : 1);
    await thread.terminate();
  });

test('no thread is prepared where reserved memory is limited', { skip: process.platform !== 'linux' }, () => {
  const script = `
    process.on('worker', () => console.log('started'));
    import(${JSON.stringify(new URL('bcrypt-passwords.js', import.meta.url))}).then((m) => new m.BcryptPasswords(4, () => {}).prepare());`;
  for (const limit of ['-v', '-d']) {
    const limited = ['-c', `ulimit ${limit} 100000000 && exec "$@"`, 'sh', process.execPath, '--eval', script];
    equal(execFileSync('sh', limited, { encoding: 'utf8' }), '');
  }
});
