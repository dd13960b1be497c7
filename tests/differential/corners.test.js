// Proves: answers that depend on the timing of compactions, on the order of equal keys, or on how a request is encoded are
// those of Go etcd, as are the effects of downgrade commands. A removed member's alarms end in a mixed cluster too.
import { deepEqual, equal, notDeepEqual } from 'node:assert/strict';
import { connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '../../dist/base/random.js';
import { DeleteRangeResponse, RangeRequest, RangeResponse, RangeStreamResponse } from '../../dist/gen/api.js';
import { decode, encode } from '../../dist/wire/proto/table-codec.js';
import { startCluster } from '../harness/cluster.js';
import { startMember } from '../harness/member.js';
import { waitFor } from '../harness/wait.js';

const base64 = (text) => Buffer.from(text).toString('base64');
const [version, create, mod, value] = [1, 2, 3, 4];

async function post({ url }, path, body) {
  const response = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
  const text = await response.text();
  equal(response.status, 200, text);
  return JSON.parse(text);
}

/** Sends the bytes of a request as they are, and returns the messages of the response. */
async function call({ url }, method, request, table) {
  const session = connect(url);
  const head = { ':method': 'POST', ':path': `/etcdserverpb.KV/${method}`, 'content-type': 'application/grpc' };
  const stream = session.request({ ...head, te: 'trailers' });
  stream.end(Uint8Array.of(0, 0, 0, 0, request.length, ...request));
  const body = await buffer(stream).finally(() => session.close());
  const messages = [];
  for (let at = 0; at < body.length; at += 5 + body.readUInt32BE(at + 1))
    messages.push(decode(table, Uint8Array.from(body.subarray(at + 5, at + 5 + body.readUInt32BE(at + 1)))));
  return messages;
}

async function chunksOf(member, options) {
  const request = encode(RangeRequest, { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), ...options });
  const messages = await call(member, 'RangeStream', request, RangeStreamResponse);
  notDeepEqual(messages, []);
  return messages.map(({ rangeResponse }) => ({ ...rangeResponse, header: undefined }));
}

const put = (member, key, value = '') => post(member, 'kv/put', { key: base64(key), value: base64(value) });

/** Runs `ask` at a Go etcd and at ours, each with an empty store. */
async function both(t, ask) {
  const members = await Promise.all(['etcd', 'quorate'].map((program) => startMember(t, { program })));
  return Promise.all(members.map(ask));
}

test('the hash after two quick compactions', async (t) => {
  const [go, ours] = await both(t, async (member) => {
    const answers = [];
    for (let round = 0; round < 60; round++) {
      await put(member, 'a');
      const revision = Number((await put(member, 'a')).header.revision);
      await post(member, 'kv/compaction', { revision: revision - 1 });
      await post(member, 'kv/compaction', { revision, physical: true });
      const { hash, compact_revision } = await post(member, 'maintenance/hashkv', { revision });
      answers.push({ hash, behind: revision - Number(compact_revision) });
    }
    return answers;
  });
  // Go keeps the hash of the second compaction only if the first one was over by then. Otherwise it hashes again.
  const isKept = ({ behind }) => behind === 1;
  t.diagnostic(`kept hashes of ${go.length}: Go ${go.filter(isKept).length}, ours ${ours.filter(isKept).length}`);
  deepEqual(
    ours.filter((_, at) => isKept(go[at])),
    go.filter(isKept),
  );
  equal(ours.every(isKept), true);
});

test('RangeStream with a sort target and no order differs only among equal keys', async (t) => {
  const [go, ours] = await both(t, async (member) => {
    const random = new Random(1);
    const keys = Array.from({ length: 90 }, (_, at) => `${random.below(1e6)} ${at}`);
    // Every key has a version, a value and revisions of its own.
    for (const [at, key] of keys.entries()) await put(member, key, `${at}`);
    for (let from = 1; from < keys.length; from++) {
      const success = keys.slice(from).map((key) => ({ request_put: { key: base64(key) } }));
      await post(member, 'kv/txn', { success });
    }
    const streams = async (sortTarget) => {
      const chunks = [];
      for (const limit of [0, -1, 1, 10, 11, 35, 1000])
        for (const keysOnly of [false, true]) chunks.push(await chunksOf(member, { sortTarget, limit, keysOnly }));
      return chunks;
    };
    const distinct = [await streams(version), await streams(create), await streams(mod)];
    for (const key of keys) await put(member, key, `${random.below(1e9)}`);
    distinct.push(await streams(value));
    for (const key of keys) await put(member, key, `${random.below(2)}`);
    const [{ kvs: tied }] = await chunksOf(member, { sortTarget: value, limit: -1 });
    return { distinct, tied };
  });
  deepEqual(ours.distinct, go.distinct);
  notDeepEqual(ours.tied, go.tied);
  const values = ({ tied }) => tied.map((kv) => kv.value);
  deepEqual(values(ours), values(go));
});

test('a range end that is sent, but empty, means one key', async (t) => {
  const counts = await both(t, async (member) => {
    for (const key of ['a', 'b']) await put(member, key);
    const request = [0x0a, 1, 'a'.charCodeAt(0), 0x12, 0];
    const [{ count }] = await call(member, 'Range', request, RangeResponse);
    const [{ deleted }] = await call(member, 'DeleteRange', request, DeleteRangeResponse);
    return `${count} read, ${deleted} deleted`;
  });
  deepEqual(counts, ['1 read, 1 deleted', '1 read, 1 deleted']);
});

test('the alarms of a removed member end at a Go leader too', async (t) => {
  const cluster = await startCluster(t, {
    programs: ['etcd', 'quorate', 'quorate'],
    flags: ['--strict-reconfig-check=false'],
  });
  const [go, ours, removed] = cluster.members;
  const idOf = async (member) => (await post(member, 'maintenance/status', {})).header.member_id;
  const leader = await cluster.leader();
  if (leader !== go) await post(leader, 'maintenance/transfer-leadership', { targetID: await idOf(go) });
  const memberID = await idOf(removed);
  for (const alarm of ['NOSPACE', 'CORRUPT'])
    await post(go, 'maintenance/alarm', { action: 'ACTIVATE', memberID, alarm });
  await post(go, 'cluster/member/remove', { ID: memberID });
  for (const member of [go, ours]) {
    await waitFor('no alarms', async () => (await post(member, 'maintenance/alarm', {})).alarms === undefined);
    await put(member, member.name);
  }
  const [one, other] = await Promise.all(
    [go, ours].map((member) => post(member, 'kv/range', { key: base64('m'), range_end: base64('n') })),
  );
  equal(one.count, '2');
  deepEqual(other.kvs, one.kvs);
});

/** Takes the steps, and returns the outcome of each: its error, the cluster version and the target of the downgrade. */
async function afterDowngradeSteps(member, steps) {
  const outcomes = [];
  for (const step of steps) {
    const [action, version] = step.split(' ');
    let error;
    if (action === 'restart') await member.restart(version);
    else {
      const body = JSON.stringify({ action: action.toUpperCase(), version });
      error = (await (await fetch(`${member.url}/v3/maintenance/downgrade`, { method: 'POST', body })).json()).message;
    }
    // A leader decides on the version every four seconds.
    if (error === undefined && action !== 'validate') await sleep(5500);
    const { etcdcluster } = await (await fetch(`${member.url}/version`)).json();
    const { downgradeInfo } = await post(member, 'maintenance/status', {});
    outcomes.push([step, error, etcdcluster, downgradeInfo?.targetVersion]);
  }
  return outcomes;
}

test('sequences of downgrade commands and restarts', async (t) => {
  const sequences = [
    ['cancel', 'enable 3.5', 'validate 3.6', 'enable 3.6', 'enable 3.6', 'enable 3.5', 'cancel', 'restart', 'cancel'],
    ['enable 3.6', 'restart', 'validate 3.5', 'cancel', 'enable 3.6', 'restart SIGKILL', 'cancel'],
  ];
  const compare = async (steps) => {
    const [go, ours] = await both(t, (member) => afterDowngradeSteps(member, steps));
    deepEqual(ours, go);
    deepEqual([...new Set(ours.map(([, , version]) => version))].sort(), ['3.6.0', '3.7.0']);
  };
  await Promise.all(sequences.map(compare));
});

test('after a move from etcd 3.6, no downgrade command ends the way back', async (t) => {
  const steps = ['validate 3.5', 'enable 3.5', 'cancel', 'restart'];
  const moved = async (program) => {
    const member = await startMember(t, { program: 'etcd-3.6' });
    await waitFor('a version', async () => (await (await fetch(`${member.url}/version`)).text()).includes('"3.6.0"'));
    member.program = program;
    await afterDowngradeSteps(member, ['restart']);
    return afterDowngradeSteps(member, steps);
  };
  const [go, ours] = await Promise.all(['etcd', 'quorate'].map(moved));
  deepEqual(
    ours,
    go.map(([step, error, , target]) => [step, error, '3.6.0', target]),
  );
});
