// Proves: a member works without the binary of CRC-32C, and its files are the same as with it.
import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { startMember } from '../../harness/member.js';
import { startWithout } from './without-binary.js';

test('without crc32, a member reads and writes the same files', async (t) => {
  const value = 'x'.repeat(10_000);
  const member = await startMember(t);
  const etcd = member.connect();
  await etcd.put('with', value);
  await member.stop();
  await startWithout(t, member, 'crc32').ready();
  await etcd.put('without', value);
  ok((await etcd.get('with'))?.text() === value);
  await member.stop();
  await member.start().ready();
  ok((await etcd.get('without'))?.text() === value);
});
