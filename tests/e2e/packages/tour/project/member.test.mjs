// Tests as users write them, with a member for each.
import { equal, ok } from 'node:assert/strict';
import { mock, test } from 'node:test';
import { connect, Etcd } from 'quorate/client';
import { testMember } from 'quorate/testing';

test('a program survives an outage', async () => {
  const member = await testMember();
  ok(member.client instanceof Etcd);
  const etcd = connect(member.url);
  const outage = await member.disconnect();
  const late = etcd.put('a', 'b');
  await outage.end();
  await late;
  equal((await member.client.get('a'))?.text(), 'b');
  await etcd.close();
  await member.close();
});

test('the clock of the program stands still, but not that of the member', async () => {
  mock.timers.enable();
  const member = await testMember();
  const lease = await member.client.lease(10);
  await member.client.put('here', 'yes', { lease });
  await lease.revoke();
  equal(await member.client.get('here'), undefined);
  await member.close();
  mock.timers.reset();
});
