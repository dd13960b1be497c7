/** Makes each kind of request once, so that a member has all the metrics that appear with their first value. */

import { create, toBinary } from '@bufbuild/protobuf';
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  Cluster,
  KV,
  Lease,
  Maintenance,
  Watch,
} from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Client } from '../../harness/client.js';

const key = new TextEncoder().encode('key');
const range = { key };
const ask = (case_, value) => ({ request: { case: case_, value } });

export async function useEverything(port) {
  const client = await Client.connect(port);
  const call = (method, request = {}) => client.call(method, request);
  const watch = client.open(Watch.method.watch, { message() {}, ended() {} });
  const { input } = Watch.method.watch;
  watch.send(toBinary(input, create(input, { requestUnion: { case: 'createRequest', value: { key } } })));
  // It has no key, and is refused.
  await call(KV.method.put).catch(() => {});
  const { header } = await call(KV.method.put, { key, value: key });
  await call(KV.method.range, range);
  await call(KV.method.range, { ...range, serializable: true });
  await call(KV.method.txn, { success: [ask('requestPut', { key, value: key })] });
  await call(KV.method.txn, { success: [ask('requestRange', range)] });
  await call(KV.method.deleteRange, { key });
  const { ID } = await call(Lease.method.leaseGrant, { TTL: 100n });
  await call(Lease.method.leaseTimeToLive, { ID });
  await call(Lease.method.leaseRevoke, { ID });
  await call(KV.method.compact, { revision: header.revision, physical: true });
  await call(Maintenance.method.hash);
  await call(Maintenance.method.hashKV);
  await call(Maintenance.method.status);
  await call(Maintenance.method.defragment);
  await call(Cluster.method.memberList);
  for (const path of ['health', 'livez', 'readyz', 'metrics']) await fetch(`http://127.0.0.1:${port}/${path}`);
  client.close();
}

/** Says that a member has no space left, or a corrupt database. */
export async function raiseAlarm(port, alarm) {
  const client = await Client.connect(port);
  const { header } = await client.call(Maintenance.method.status, {});
  const action = AlarmRequest_AlarmAction.ACTIVATE;
  await client.call(Maintenance.method.alarm, { action, alarm: AlarmType[alarm], memberID: header.memberId });
  client.close();
}
