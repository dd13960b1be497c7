// Proves: a damaged member does not forget a learner because a member of etcd, which may be behind, does not list it.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { jsonText } from '../../base/text/json.js';
import { memberJson } from '../../cluster/member.js';
import { parseHistoryMark } from '../damage/history.js';
import type { StoredIdentity } from '../damage/identity-file.js';
import { type PeerConnection, RepairPeers } from './repair-peers.js';

const members = [1n, 2n, 3n, 4n].map((id) => ({
  ...{ id: id as MemberId, name: `m${id}`, isLearner: id === 4n },
  ...{ peerUrls: [`http://m${id}:2380`], clientUrls: [] },
}));

test('the list of an etcd member drops voters, but no learner', () => {
  const listed = utf8(jsonText(members.slice(0, 2).map(memberJson)));
  const connection: PeerConnection = {
    ...{ add() {}, update() {}, send() {} },
    request: (id, { path }, onResponse) =>
      onResponse(id === 2n ? { status: path === '/members' ? 200 : 404, body: listed } : undefined),
  };
  const contacts = new RepairPeers(
    connection,
    { memberId: 1n, clusterId: 9n, members } as unknown as StoredIdentity,
    1000,
  );
  contacts.survey(parseHistoryMark({}), () => {});
  deepEqual(
    contacts.members.map(({ id }) => id),
    [1n, 2n, 4n],
  );
});
