// Proves: a member with 256 MiB of memory refuses input beyond each limit of docs/reference/limits.md, takes little CPU time for
// that, writes nothing to its log, and takes input that is just within the limit.
import { equal, match, ok, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { Auth, Cluster, KV, Lease, Maintenance } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { grantedBytesMax } from '../../../dist/rpc/auth-limits.js';
import { Client } from '../../harness/client.js';
import { startMember } from '../../harness/member.js';
import { defer } from '../../harness/scope.js';
import { grpcRequest, nestedTxn } from './grpc-request.js';
import { checkMemory, cpuMsOf, mib, requestText, startSmallMember, statusOf } from './small-member.js';

const cpuMsMax = 1000;
const key = Uint8Array.of(0x6b);

test('input beyond a limit', { skip: process.platform !== 'linux' }, async (t) => {
  const member = await startSmallMember(t);
  const { pid } = member.process;
  const client = await Client.connect(member.port);
  defer(t, () => client.close());
  const logIndex = async () => (await client.call(Maintenance.method.status, {})).raftIndex;
  const http = async (method, target, body) => {
    const headers = {
      'Content-Type': target.startsWith('/v2/keys') ? 'application/x-www-form-urlencoded' : 'application/json',
    };
    const response = await fetch(member.url + target, { method, body, headers });
    return `${response.status} ${(await response.text()).slice(0, 300)}`;
  };
  const refused = (name, send, { isProposed = false } = {}) =>
    t.test(name, async () => {
      const [index, cpuMs] = [await logIndex(), cpuMsOf(pid)];
      await send();
      const tookMs = cpuMsOf(pid) - cpuMs;
      ok(tookMs < cpuMsMax, `${tookMs} ms of CPU time`);
      if (!isProposed) equal(await logIndex(), index, 'nothing is proposed');
    });
  const call = (method, request, error) => () => rejects(client.call(method, request), error);
  const answer = (method, target, body, wanted) => async () => match(await http(method, target, body), wanted);
  const status = (request, wanted) => async () => equal(await statusOf(t, member.port, request), wanted);
  const times = (count, send) => () => Promise.all(Array.from({ length: count }, send));

  const longest = 'é'.repeat(16_384);
  await client.call(Auth.method.roleAdd, { name: longest });
  await client.call(Auth.method.userAdd, { name: longest, password: 'p'.repeat(72) });
  await client.call(KV.method.put, { key, value: new Uint8Array(1.5 * mib - 100) });
  match(await http('PUT', `/v2/keys${'/a'.repeat(100)}`, 'value=1'), /^201/);

  const { put, txn } = KV.method;
  await refused('a request', call(put, { key, value: new Uint8Array(1.5 * mib) }, /request is too large/));
  await refused('a key', call(put, { key: new Uint8Array(1.5 * mib) }, /request is too large/));
  await refused('a gRPC message', call(put, { key, value: new Uint8Array(100 * mib) }, /larger than max/));
  await refused('a compressed message', async () => {
    const request = grpcRequest(t, member.url, '/etcdserverpb.KV/Put', gzipSync(Buffer.alloc(300 * mib)), 'gzip');
    const [headers] = await once(request, 'response');
    equal(headers['grpc-status'], '8');
  });
  const success = Array.from({ length: 100_000 }, () => ({ request: { case: 'requestRange', value: { key } } }));
  await refused('operations', call(txn, { success }, /too many operations/));
  for (const depth of [200, 4000]) {
    await refused(`${depth} nested transactions`, async () =>
      match((await client.ask(txn, nestedTxn(depth))).text, /too many operations/),
    );
  }
  await refused('6,000 nested transactions', async () =>
    match((await client.ask(txn, nestedTxn(6000))).text, /recursion depth/),
  );
  await refused('a TTL', call(Lease.method.leaseGrant, { TTL: 9_000_000_001n }, /too large lease TTL/), {
    isProposed: true,
  });

  const { roleAdd, userAdd } = Auth.method;
  await refused('the name of a role', call(roleAdd, { name: `${longest}x` }, /longer than 32768 bytes/));
  await refused('the name of a user', call(userAdd, { name: `${longest}x`, password: 'p' }, /longer than 32768 bytes/));
  await refused('a password', call(userAdd, { name: 'a', password: 'p'.repeat(73) }, /exceeds 72 bytes/));
  const peerURLs = [`http://${'a'.repeat(70_000)}:1`];
  const [{ ID }] = (await client.call(Cluster.method.memberList, {})).members;
  await refused('the URLs of a member', call(Cluster.method.memberUpdate, { ID, peerURLs }, /request is too large/));

  const json = `{"key":"YQ==","value":"${'A'.repeat(8 * mib)}"}`;
  await refused('a JSON body', answer('POST', '/v3/kv/put', json, /^429/));
  const bytes = Buffer.from(requestText('POST', '/v3/kv/put', json));
  await refused('80 JSON bodies at once', times(80, status(bytes, 429)));
  await refused('an endless JSON body', status(requestText('POST', '/v3/kv/put', '{"key":"', 1e12), 429));
  await refused('nested JSON', answer('POST', '/v3/kv/put', `{"x":${'['.repeat(mib)}`, /^400 .*max depth/));
  const nestedJson = `${'{"success":[{"request_txn":'.repeat(3000)}{}${'}]}'.repeat(3000)}`;
  await refused('nested transactions in JSON', answer('POST', '/v3/kv/txn', nestedJson, /^400/));
  await refused('a header', status(requestText('GET', `/version?${'a'.repeat(mib)}`), 431));

  await refused(
    'the levels of a v2 key',
    answer('PUT', `/v2/keys${'/a'.repeat(20_000)}`, 'value=1', /^400 .*100 levels/),
  );
  await refused('a v2 value', answer('PUT', '/v2/keys/b', `value=${'x'.repeat(2 * mib)}`, /request is too large/));
  await refused('an endless v2 body', status(requestText('PUT', '/v2/keys/b', 'value=', 1e12), 413));
  const form = Buffer.from(requestText('PUT', '/v2/keys/b', `value=${'x'.repeat(8 * mib)}`));
  await refused('80 v2 bodies at once', times(80, status(form, 413)));
  for (const path of ['/v2/members', '/v2/auth/users/a', '/v2/auth/roles/a']) {
    const method = path === '/v2/members' ? 'POST' : 'PUT';
    await refused(`nested JSON at ${path}`, answer(method, path, `${'['.repeat(mib)}${']'.repeat(mib)}`, /^400/));
  }

  const search = (pattern) => `/quorate/keys?matches=${encodeURIComponent(pattern)}`;
  await refused('a long pattern', answer('GET', search('a'.repeat(1001)), undefined, /^400 .*too long/));
  await refused('repeats in a pattern', answer('GET', search('((a{999}){999}){999}'), undefined, /^400 .*too long/));
  await refused('groups in a pattern', answer('GET', search('('.repeat(999)), undefined, /^400 .*nests too deeply/));
  const repeated = search(`(?:${'ab'.repeat(400)}){1000}`);
  await refused('a long group that is repeated', answer('GET', repeated, undefined, /^400 .*too long/));

  const snapshot = await fetch(`${member.url}/v3/maintenance/snapshot`, { method: 'POST', body: '{}' });
  ok(!(await snapshot.text()).includes('"error"'), 'all that was accepted fits into a snapshot');
  checkMemory(t, pid);
});

test('the permissions of a role', async (t) => {
  const client = await Client.connect((await startMember(t)).port);
  defer(t, () => client.close());
  await client.call(Auth.method.roleAdd, { name: 'r' });
  const grant = (byte) =>
    client.call(Auth.method.roleGrantPermission, { name: 'r', perm: { key: new Uint8Array(mib).fill(byte) } });
  for (let byte = 1; byte <= grantedBytesMax / mib; byte++) await grant(byte);
  await rejects(grant(99), /would exceed 16 MiB/);
});
