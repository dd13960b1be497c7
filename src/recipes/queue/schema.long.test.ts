// Proves: a queue with a schema takes and hands out only what the schema accepts, and one bad item does not stop it.
import { deepEqual, equal, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidValueError, type StandardSchema } from '../../client/index.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { queue } from '../index.js';

const { etcd } = await startTestedClient({ heartbeatMs: 20 });

const schema: StandardSchema<{ to: string }, { to: string; isRead: true }> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(value) {
      const { to } = value as { to?: unknown };
      return typeof to === 'string'
        ? { value: { to, isRead: true } }
        : { issues: [{ message: 'missing', path: ['to'] }] };
    },
  },
};

test('values are stored and read as the schema returns them', async () => {
  const mails = queue(etcd, 'mails', { schema });
  await mails.add({ to: 'Zoë' });
  await using item = await mails.take();
  deepEqual(item.value, { to: 'Zoë', isRead: true });
  equal(item.text(), '{"to":"Zoë","isRead":true}');
});

test('one invalid value keeps all of a call out', async () => {
  const mails = queue(etcd, 'refused', { schema });
  const many = Array.from({ length: 100 }, () => ({ to: 'ada' }));
  await rejects(mails.addAll([...many, {} as never]), /to: missing/);
  equal(await mails.size(), 0);
});

test('a loop goes on after items that another program has added wrongly', async () => {
  await queue(etcd, 'mixed').addAll(['{', '{}', '{"to":"ada"}']);
  const errors = [SyntaxError, InvalidValueError];
  for await (const item of queue(etcd, 'mixed', { schema }).items()) {
    const error = errors.shift();
    if (error === undefined) equal(item.value.to, 'ada');
    else throws(() => item.value, error);
    await item.done();
    if (error === undefined) break;
  }
});

test('JSON needs no schema, but must be asked for', async () => {
  const sums = queue<number[]>(etcd, 'sums', { json: true });
  await sums.add([1, 2]);
  await using item = await sums.take();
  deepEqual(item.value, [1, 2]);
  await rejects(queue(etcd, 'plain').add({} as never), /must be a string or bytes, not object: .* schema/);
  throws(() => queue(etcd, 'plain', { schema: {} as never }), /must be a Standard Schema/);
});
