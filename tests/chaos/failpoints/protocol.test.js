// Proves: the server with failpoints speaks gofail's protocol, and still finds every method that it wraps.
import { deepEqual, equal, match, ok, rejects, throws } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gofail, startFailpointCluster } from '../../harness/failpoints.js';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { waitFor } from '../../harness/wait.js';
import { nextTerm, parseTerms } from './terms.js';
import { around } from './wrap.js';

test('the first term whose count and probability allow it applies', () => {
  const terms = parseTerms('2*off->50.0%1*sleep("1.5s")->1*sleep(20)->return("a->b")');
  const draws = [0.9, 0.1, 0.1, 0.1];
  const applied = Array.from({ length: 5 }, () => nextTerm(terms, () => draws.shift()));
  deepEqual(
    applied.map(({ action, sleepMs }) => `${action} ${sleepMs}`),
    ['off 0', 'off 0', 'sleep 20', 'sleep 1500', 'return 0'],
  );
  equal(applied.at(-1).value, 'a->b');
  equal(nextTerm(parseTerms('0*panic')), undefined);
  for (const text of ['', 'panik', 'panic->', 'panic off', 'sleep', 'sleep("soon")', 'sleep(-1)', '50%panic', '1*'])
    equal(parseTerms(text), undefined, text);
});

test('a method that has disappeared is named', () => {
  throws(() => around(Map.prototype, 'append', () => {}), /needs the method Map\.append/);
});

test('a mistake in the variables ends the start, and is named', async () => {
  const start = (env) => run(commandOf('quorate-failpoints', '--version'), { env });
  const [name, address] = await Promise.all([start({ GOFAIL_FAILPOINTS: 'raft=panic' }), start({ GOFAIL_HTTP: '1' })]);
  deepEqual([name.code, address.code], [1, 1]);
  match(name.stderr, /^GOFAIL_FAILPOINTS: failed to enable "raft=panic" \(failpoint: failpoint does not exist\)\n$/);
  match(address.stderr, /^GOFAIL_HTTP: 1 does not have the form host:port\n$/);
});

test('failpoints are listed, set, counted and deleted over HTTP', async (t) => {
  const [member] = (await startFailpointCluster(t, { size: 1 })).members;
  const client = member.connect();
  const ask = async (...request) => Object.values(await gofail(member, ...request));
  const hasHit = (name) => waitFor(name, async () => (await ask('GET', `${name}/count`))[1] !== '0');

  const page = readFileSync(new URL('../../../docs/internals/fault-testing.md', import.meta.url), 'utf8');
  const lines = (await gofail(member, 'GET', '')).text.trimEnd().split('\n');
  ok(lines.includes('raftBeforeSave='));
  for (const line of lines) ok(page.includes(`\`${line.slice(0, -1)}\``), `the documentation lacks ${line}`);

  const [missing, disabled] = ['failpoint: failpoint does not exist\n', 'failpoint: failpoint is disabled\n'];
  deepEqual(await ask('PUT', 'raft', 'panic'), [400, `fail to set failpoint: ${missing}`]);
  deepEqual(await ask('PUT', 'afterCommit', 'a'), [400, 'fail to set failpoint: failpoint: could not parse terms\n']);
  deepEqual(await ask('PUT', 'failpoints', 'a'), [400, 'fail to parse failpoint: bad failpoint "a"\n']);
  deepEqual(await ask('GET', 'afterCommit'), [404, `failed to GET: ${disabled}`]);
  deepEqual(await ask('GET', 'afterCommit/count'), [500, `failed to GET: ${disabled}`]);
  deepEqual(await ask('GET', 'raft/count'), [404, `failed to GET: ${missing}`]);
  deepEqual(await ask('DELETE', 'afterCommit'), [400, `failed to delete failpoint ${disabled}`]);
  deepEqual(await ask('POST', 'afterCommit'), [405, 'Method not allowed\n']);

  deepEqual(await ask('PUT', 'failpoints', 'beforeWritebackBuf=2*off;afterWritebackBuf=panic'), [204, '']);
  deepEqual(await ask('DELETE', 'afterWritebackBuf'), [204, '']);
  for (const value of ['1', '2', '3']) await client.put('key', value);
  deepEqual(await ask('GET', 'beforeWritebackBuf'), [200, '2*off\n']);
  deepEqual(await ask('GET', 'beforeWritebackBuf/count'), [200, '2']);

  // While the log sleeps, the member serves reads. The write is not visible.
  await ask('PUT', 'raftBeforeSave', 'sleep("1h")');
  const put = rejects(client.put('key', 'lost', { timeoutMs: 1000 }));
  await hasHit('raftBeforeSave');
  equal((await client.get('key', { serializable: true }))?.text(), '3');
  await put;

  await ask('PUT', 'raftBeforeLeaderSend', 'panic');
  equal(await member.process.exited, 'SIGKILL');
  match(member.process.stderr, /^panic: failpoint panic: raftBeforeLeaderSend$/m);

  // While the whole member sleeps, its failpoints still answer.
  await member.start().ready();
  await ask('PUT', 'raftBeforeLeaderSend', 'sleep("1h")');
  await hasHit('raftBeforeLeaderSend');
  deepEqual(await ask('DELETE', 'raftBeforeLeaderSend'), [204, '']);
});
