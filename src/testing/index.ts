/**
 * A real member in memory, for the tests of programs that use etcd.
 *
 *     import { testMember } from 'quorate/testing';
 *
 *     test('the service registers itself', async () => {
 *       await using member = await testMember();
 *       await startService({ etcd: member.url });
 *       equal((await member.client.get('services/web'))?.text(), 'up');
 *     });
 */
/// <reference lib="esnext.disposable" preserve="true" />
export type { Fault } from './fault.js';
export { testMember } from './start.js';
export type { TestMember, TestMemberOptions } from './test-member.js';
