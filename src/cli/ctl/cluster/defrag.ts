/** `quoratectl defrag` */

import { performance } from 'node:perf_hooks';
import { printDuration } from '../../../base/text/go-text.js';
import { maintenanceService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { limitArguments } from '../argument-limit.js';
import { exitCode, Failure, goErrorText } from '../failure.js';
import { groups } from '../groups.js';
import { inSession, type Session } from '../session.js';
import { clusterFlag, selectEndpoints } from './endpoints.js';

export const defragCommand: Command = {
  use: 'defrag',
  short: 'Defragments the storage of the etcd members with given endpoints',
  group: groups.maintenance,
  flags: [clusterFlag],
  run: inSession(async (session) => {
    limitArguments('defrag', session.args, 0);
    let failures = 0;
    // Defragment one member at a time, because it may be unresponsive meanwhile.
    const endpoints = await selectEndpoints(session, true);
    const clusterId = session.isOn('cluster') ? await clusterIdAt(session) : undefined;
    for (const endpoint of endpoints) {
      const startedMs = performance.now();
      const took = () => `etcd member[${endpoint}]. took ${printDuration(performance.now() - startedMs)}`;
      try {
        // From this machine, an advertised URL may reach another cluster.
        if (clusterId !== undefined && (await clusterIdAt(session, endpoint)) !== clusterId)
          throw new Failure('a member of another cluster answers at this URL', exitCode.error);
        await session.call(maintenanceService.defragment, {}, { endpoint });
        session.print(`Finished defragmenting ${took()}\n`);
      } catch (cause) {
        session.output.err(`Failed to defragment ${took()}. (${goErrorText(cause)})\n`);
        failures++;
      }
    }
    if (failures > 0) throw new Failure('', exitCode.error);
  }),
};

async function clusterIdAt(session: Session, endpoint?: string): Promise<bigint | undefined> {
  const { header } = await session.call(maintenanceService.status, {}, endpoint === undefined ? {} : { endpoint });
  return header?.clusterId;
}
