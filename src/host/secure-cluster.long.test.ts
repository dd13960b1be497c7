// Proves: members talk to each other over mutual TLS, another one can join, and nobody gets in without a certificate.
import { equal, match, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../base/bytes.js';
import { processClock } from '../client/fixtures/process-clock.js';
import { UnaryClient } from '../client/unary.js';
import {
  MemberAddRequestSchema,
  PutRequestSchema,
  RangeRequestSchema,
  RangeResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { freePort } from '../net/fixtures/free-ports.js';
import { certified, get, issued, testCa, trusting } from '../net/fixtures/tls-files.js';
import { type EmbeddedMember, startMember } from './embed.js';
import { untilJoinable } from './fixtures/until-joinable.js';

// All members share this process, so their clocks must ignore process stalls.
processClock();

const freeUrl = async () => `https://127.0.0.1:${await freePort()}`;

const peerTls = (name: string) => {
  const { cert, key } = issued(name, { hosts: ['127.0.0.1'] });
  return { cert, key, ca: testCa.cert, requestCert: true };
};

async function call({ clientUrl }: EmbeddedMember, path: string, request: Uint8Array): Promise<Uint8Array> {
  using client = await UnaryClient.dial(clientUrl);
  return await client.call(`/etcdserverpb.${path}`, request);
}

test('two members over TLS form a cluster, and a third one joins', async (t) => {
  const urls = [await freeUrl(), await freeUrl(), await freeUrl()] as const;
  const named = urls.map((url, i) => `m${i}=${url}`);
  const started = async (i: 0 | 1 | 2, options: object) => {
    const name = `m${i}`;
    const member = { heartbeatMs: 20, electionMs: 1000, strictReconfigCheck: false };
    const cluster = { listenPeerUrls: urls[i], peerTls: peerTls(name), member };
    const started = await startMember({ name, ...cluster, ...options });
    t.after(() => started.close());
    return started;
  };
  const founders = { initialCluster: named.slice(0, 2).join() };
  const [first, second] = await Promise.all([started(0, founders), started(1, founders)]);
  const key = utf8('key');
  await call(first, 'KV/Put', toBinary(PutRequestSchema, create(PutRequestSchema, { key })));
  const joining = create(MemberAddRequestSchema, { peerURLs: [urls[2]] });
  await call(second, 'Cluster/MemberAdd', toBinary(MemberAddRequestSchema, joining));
  await untilJoinable(first);
  const third = await started(2, { initialCluster: named.join(), initialClusterState: 'existing' });
  const range = toBinary(RangeRequestSchema, create(RangeRequestSchema, { key }));
  equal(fromBinary(RangeResponseSchema, await call(third, 'KV/Range', range)).count, 1n);

  match(await get(`${urls[0]}/members`, certified(issued('visitor'))), /"name":"m0"/);
  await rejects(get(`${urls[0]}/members`, trusting));
});
