/** `quoratectl move-leader` */
import { idToHex } from '../../../base/ids.js';
import { MoveLeaderResponse, maintenanceService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { endpointsOf } from '../connect.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { messageFormats } from '../printable.js';
import { inSession } from '../session.js';
import { resolveMemberId } from './member-argument.js';

export const moveLeaderCommand: Command = {
  use: 'move-leader <transferee-member-id>',
  short: 'Transfers leadership to another etcd cluster member.',
  group: groups.maintenance,
  flags: [],
  run: inSession(async (session) => {
    const word = session.onlyArgument('move-leader command needs 1 argument');
    const targetID = await resolveMemberId(session, word, { errorText: (parseError) => parseError });
    const endpoints = await endpointsOf(session);
    // The transfer request must go to the leader.
    for (const endpoint of endpoints) {
      const { header, leader } = await session.call(maintenanceService.status, {}, { endpoint });
      if (header?.memberId !== leader) continue;
      const response = await session.call(maintenanceService.moveLeader, { targetID }, { endpoint });
      return session.show({
        simple: () => `Leadership transferred from ${idToHex(leader)} to ${idToHex(targetID)}\n`,
        ...messageFormats(MoveLeaderResponse, response),
      });
    }
    throw badArguments(`no leader endpoint given at [${endpoints.join(' ')}]`);
  }),
};
