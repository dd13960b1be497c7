// Proves: a starting member sends clients away only while another voter of its cluster keeps serving.

import { deepEqual, equal } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import type { ClusterId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { jsonText } from '../../base/text/json.js';
import { memberJson } from '../../cluster/member.js';
import { a, b, cluster, urlOf } from '../../net/fixtures/peers.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import type { StoredIdentity } from '../../repair/damage/identity-file.js';
import { holdOrDisconnect, isAnyVoterServing } from './waiting-clients.js';

test('clients are held until a peer has served twice in a row, and again once none does', async () => {
  const results = [false, false, true, false, true, true, true, false];
  const held: boolean[] = [];
  await holdOrDisconnect({
    isStarting: () => results.length > 0,
    isServedElsewhere: async () => results.shift() === true,
    pause: async () => {},
    hold: (holds) => held.push(holds),
  });
  deepEqual(held, [true, true, true, true, true, false, false, true]);
});

test('only another voter of the same cluster that has a quorum counts as serving', async (t) => {
  const dialing = new SecureDialing({}, silentLogger);
  let readStatus = 200;
  const server = createServer(({ url }, response) => {
    response
      .writeHead(url === '/members' ? 200 : readStatus, { 'X-Etcd-Cluster-ID': '77' })
      .end(jsonText([memberJson(peer)]));
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const peer = { id: b, name: 'b', peerUrls: [urlOf(server)], clientUrls: [], isLearner: false };
  const serves = (more: Partial<StoredIdentity>) =>
    isAnyVoterServing({ memberId: a, clusterId: cluster, members: [peer], ...more } as StoredIdentity, { dialing });
  equal(await serves({}), true);
  equal(await serves({ memberId: b }), false);
  equal(await serves({ clusterId: 1n as ClusterId }), false);
  equal(await serves({ members: [{ ...peer, isLearner: true }] }), false);
  readStatus = 500;
  equal(await serves({}), false);
});
