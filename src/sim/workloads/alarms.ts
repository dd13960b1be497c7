/** An operator that raises NOSPACE alarms and soon disarms them. Full disks alone rarely trigger the alarm. */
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
  // Keep disarming after the faults end. Skip alarms that members raised, which they disarm themselves.
  const disarm = () => {
    for (const [id, autoDisarms] of checker.model.spaceAlarms.now) if (!autoDisarms) send(AlarmAction.DEACTIVATE, id);
    schedule.after(random.below(1000), disarm);
  };
  disarm();
}
