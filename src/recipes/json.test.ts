// Proves: topics and task pools apply their schemas, and no recipe stores a value that JSON would change.
import { deepEqual, equal, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { schemaOf } from '../client/fixtures/schema.js';
import { InvalidValueError } from '../client/index.js';
import { startTestedClient } from '../host/fixtures/member.js';
import { fleet, service, tasks, topic } from './index.js';

const { etcd } = await startTestedClient();
const schema = schemaOf((value: Date | string) => (Number.isNaN(+new Date(value)) ? undefined : new Date(value)));
const loss = /would not survive being stored/;

test('a topic validates what is published and what is read', async () => {
  const dates = topic(etcd, 'dates', { schema });
  const messages = await dates.subscribe();
  await rejects(dates.publish('never'), InvalidValueError);
  await dates.publish(new Date(7));
  await topic(etcd, 'dates').publish('never');
  deepEqual((await messages.next()).value?.value, new Date(7));
  const { value: foreign } = await messages.next();
  throws(() => foreign?.value, InvalidValueError);
  await messages.return();
});

test('a task pool validates inputs, and an invalid one fails only its own task', async () => {
  const pool = tasks<Date | string, number, never, Date>(etcd, 'pool', { schema });
  await using _worker = await pool.work(({ input }) => input.getTime());
  await rejects(pool.submit('never'), InvalidValueError);
  await rejects((await tasks(etcd, 'pool').submit('never')).result(), /failed: invalid/);
  equal(await (await pool.submit(new Date(7))).result(), 7);
});

test('every recipe rejects a Map', async () => {
  const map = new Map([[1, 2]]);
  await rejects(topic(etcd, 'maps').publish(map), loss);
  await rejects(
    fleet(etcd, 'machines').join('a', () => map),
    loss,
  );
  await rejects(service(etcd, 'web').register('a:1', { metadata: map }), loss);
  await using registration = await service(etcd, 'web').register('b:1');
  await rejects(registration.set(map), loss);
  const pool = tasks<unknown, unknown>(etcd, 'jobs');
  await rejects(pool.submit(map), loss);
  await using _worker = await pool.work(({ input, report }) => (input === 'report' ? report(map) : map));
  for (const input of ['report', undefined]) await rejects((await pool.submit(input)).result(), loss);
});
