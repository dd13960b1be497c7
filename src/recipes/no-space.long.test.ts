// Proves: background work reports a full cluster, survives it without a listener, and continues when there is space.
import { equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { after, test } from 'node:test';
import { Channel } from '../client/channel/channel.js';
import { Etcd } from '../client/index.js';
import { AlarmRequestAlarmAction, AlarmType, maintenanceService } from '../gen/api.js';
import { startTestedMember } from '../host/fixtures/member.js';
import { untilThere } from './fixtures/until-there.js';
import { queue, schedule, tasks } from './index.js';

const member = await startTestedMember();
const channel = new Channel({ endpoints: member.clientUrl });
const etcd = new Etcd(channel);
after(() => etcd.close().then(() => member.close()));

test('workers and schedules report NOSPACE, and outlast it', { timeout: 60_000 }, async () => {
  const pool = tasks<number, number>(etcd, 'pool');
  await using taskWorker = await pool.work(({ input }) => input);
  for (const name of ['heard', 'unheard']) await queue(etcd, name).add('a', { id: 'a' });
  const alarm = { action: AlarmRequestAlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID: 1n };
  await channel.call(maintenanceService.alarm, alarm);
  await using worker = queue(etcd, 'heard').work(() => {});
  await using _ = queue(etcd, 'unheard').work(() => {});
  await using job = schedule(etcd, 'job', '@yearly', () => {});
  const reports = await Promise.all([worker, taskWorker, job].map((emitter) => once(emitter, 'error')));
  ok(reports.every(([error]) => error.is('noSpace')));
  ok(reports[2]?.[1].due > new Date(), 'the schedule has not ended');
  await etcd.maintenance.disarm({ memberId: 1n, kind: 'noSpace' });
  for (const name of ['heard', 'unheard']) await untilThere(etcd, `${name}/ids/`, 0);
  await untilThere(etcd, 'job/last', 1);
  equal(await (await pool.submit(7)).result(), 7);
});
