// Proves: `queue` shows each item in its state, as text, and changes exactly the failed items that it is given.
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { hostname } from 'node:os';
import { after, test } from 'node:test';
import { connect } from '../../../client/connect.js';
import { startTestedMember } from '../../../host/fixtures/member.js';
import { queue } from '../../../recipes/index.js';
import { outcomeOf } from '../../fixtures/outcome.js';
import { run } from '../quoratectl.js';

const member = await startTestedMember();
const etcd = connect(member.clientUrl, { requestTimeoutMs: 120_000 });
after(() => etcd.close().then(() => member.close()));
const ctl = (...words: string[]) =>
  outcomeOf((output) => run([`--endpoints=${member.clientUrl}`, '--command-timeout=2m', 'queue', ...words], output));
const json = async (...words: string[]) => JSON.parse((await ctl(...words, '-w', 'json')).out);

async function withFailed(name: string, ids: readonly (string | undefined)[]) {
  const jobs = queue(etcd, name);
  for (const id of ids) {
    await jobs.add('\x1b[2J', { id });
    await (await jobs.take()).fail(new Error('line\nforged\u202e'));
  }
  return jobs;
}

test('counts and items are shown, and stored text stays text', async () => {
  const jobs = await withFailed('app/mails', ['bad\x9b']);
  await jobs.add('now', { id: 'busy' });
  await using _ = await jobs.take();
  await jobs.addAll([Uint8Array.of(255), 'second']);
  await jobs.add('soon', { id: 'later', delayMs: 36_900_000 });
  const { out, err } = await ctl('show', 'app/mails', '--limit=1');
  const lines = out.trimEnd().split('\n');
  deepEqual([lines[0], lines.length], ['1 running, 1 failed, 2 ready, 1 delayed', 6]);
  match(out, new RegExp(`^busy +running +1 +${hostname()} +for \\d+s +now`, 'm'));
  match(out, /^bad\S+ +failed +1 +- +\d+s ago .* line\\nforged\\u202e$/m);
  match(out, /^later +delayed +0 +- +in 10h +soon/m);
  match(err, /Only 1 of 2 ready items/);
  for (const format of ['simple', 'table', 'json'])
    doesNotMatch((await ctl('show', 'app/mails', '-w', format)).out.replaceAll('\n', ''), /[\p{Cc}\u202e]/u);
  const { counts, items } = await json('show', 'app/mails');
  deepEqual(counts, await jobs.counts());
  deepEqual([items[0].host, typeof items[0].ageSeconds], [hostname(), 'number']);
  deepEqual([items[1].id, items[1].error, items[2].value64], ['bad\x9b', 'line\nforged\u202e', '/w==']);
  equal((await json('show', 'app/mails', '--state=ready', '--limit=0')).items.length, 2);
});

test('failed items are retried and removed by the names that are shown', async () => {
  const jobs = await withFailed('failed', ['a', undefined, 'c', 'd']);
  const { name } = (await json('show', 'failed')).items[1];
  deepEqual(await json('retry', 'failed', 'a', name), { retried: ['a', name] });
  const { code, out, err } = await ctl('remove', 'failed', 'a', 'c');
  deepEqual([code, out, err], [1, '1 failed item removed\n', 'Error: queue failed has no failed item a\n']);
  deepEqual(await json('remove', 'failed', '--all'), { removed: ['d'] });
  deepEqual(await jobs.counts(), { ready: 2, delayed: 0, running: 0, failed: 0 });
});

test('a command that is unclear changes nothing', async () => {
  const jobs = await withFailed('kept', ['a']);
  const unclear = ['remove kept', 'remove kept a --all', 'remove --all', 'show', 'show a b', 'show kept --state=done'];
  for (const line of unclear) equal((await ctl(...line.split(' '))).code, 128, line);
  equal((await ctl('remove', 'kept', '--all', '-w', 'fields')).code, 4);
  equal((await jobs.counts()).failed, 1);
});
