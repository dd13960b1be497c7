// Proves: the search for a deletion does not trust a progress report of an etcd older than 3.5.13.
import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes, utf8 } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { Channel } from '../../../client/channel/channel.js';
import { kvService, maintenanceService, type WatchResponse } from '../../../gen/api.js';
import { startMember } from '../../../host/embed.js';
import { mayHoldDeleted } from './compare.js';

/** Sends a watch's history late, but reports the current revision as its progress at once. */
const asOldEtcd = (channel: Channel): Caller => ({
  async call(method, request, options) {
    const response = await channel.call(method, request, options);
    return method.path === maintenanceService.status.path ? { ...response, version: '3.4.23' } : response;
  },
  open(method, events, options) {
    const message: typeof events.message = (response) => {
      if ((response as WatchResponse).events.length === 0) events.message(response);
      else setTimeout(() => events.message(response), 700);
    };
    return channel.open(method, { message, ended: (error) => events.ended(error) }, options);
  },
});

test('a deletion is found although the source reports progress too early', async (t) => {
  const member = await startMember();
  const channel = new Channel({ endpoints: member.clientUrl });
  t.after(() => {
    channel.close();
    return member.close();
  });
  await channel.call(kvService.put, { key: utf8('gone') });
  const { header } = await channel.call(kvService.deleteRange, { key: utf8('gone') });
  const side = { cluster: asOldEtcd(channel), prefix: noBytes };
  ok(await mayHoldDeleted(side.cluster, { source: side, destination: side }, new Set(['gone']), header?.revision ?? 0));
});
