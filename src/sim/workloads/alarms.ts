/** An operator that raises NOSPACE alarms and soon disarms them. Full disks alone seldom lead to one. */
import { create, toBinary } from '@bufbuild/protobuf';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmRequestSchema,
  AlarmType,
} from '../../gen/etcdserverpb/rpc_pb.js';
import type { SimCluster } from '../runs/cluster.js';

export function startAlarms(cluster: SimCluster): void {
  const { clients, checker, schedule } = cluster;
  const random = cluster.random.fork();
  const send = (action: AlarmAction, memberID: bigint) => {
    const request = create(AlarmRequestSchema, { action, memberID, alarm: AlarmType.NOSPACE });
    clients.exchange.send('Maintenance/Alarm', toBinary(AlarmRequestSchema, request), () => {});
  };
  cluster.every(2500, () => {
    checker.mayLackSpace = true;
    for (let count = 1 + random.below(2); count > 0; count--)
      send(AlarmAction.ACTIVATE, random.pick(cluster.machines).id);
  });
  // This goes on after the faults have ended. The members disarm their own alarms.
  const disarm = () => {
    for (const [id, autoDisarms] of checker.model.spaceAlarms.now) if (!autoDisarms) send(AlarmAction.DEACTIVATE, id);
    schedule.after(random.below(1000), disarm);
  };
  disarm();
}
