// Proves: after a tool has written through etcd's gRPC proxy, serializable reads there show what it wrote.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../dist/client/index.js';
import { freePort, startMember } from '../harness/member.js';
import { run, startProcess } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

test("import, undo and mv leave nothing stale in the cache of etcd's proxy", async (t) => {
  const member = await startMember(t);
  const address = `127.0.0.1:${await freePort()}`;
  const flags = [`--endpoints=${member.url}`, `--listen-addr=${address}`, `--data-dir=${tempDir(t)}`];
  startProcess(t, commandOf('etcd', 'grpc-proxy', 'start', ...flags));
  await using proxy = connect(address);
  await waitFor('the proxy', () => proxy.put('ready', '').then(Boolean, () => false));
  // Too many for an atomic move.
  const names = Array.from({ length: 150 }, (_, at) => `${at}`.padStart(3, '0'));
  let revision = 0;
  for (const name of names) ({ revision } = await proxy.put(`a/${name}`, '"old"'));
  const cachedUnder = async (prefix: string) => {
    const pairs = await Promise.all(names.map((name) => proxy.get(prefix + name, { serializable: true })));
    return [...new Set(pairs.map((pair) => pair?.text()))];
  };
  const file = names.map((name) => JSON.stringify({ key: `a/${name}`, value: '"new"' })).join('\n');
  const seen = [[await cachedUnder('a/'), await cachedUnder('b/')]];
  for (const words of ['import', `undo a/ --rev=${revision} --yes`, 'mv --prefix a/ b/']) {
    const { code, err } = await run(commandOf('quoratectl', `--endpoints=${address}`, ...words.split(' ')), {
      input: file,
    });
    equal(code, 0, err);
    seen.push([await cachedUnder('a/'), await cachedUnder('b/')]);
  }
  deepEqual(seen, [
    [['"old"'], [undefined]],
    [['"new"'], [undefined]],
    [['"old"'], [undefined]],
    [[undefined], ['"old"']],
  ]);
});
