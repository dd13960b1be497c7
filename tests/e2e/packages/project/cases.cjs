/** The same tests for Jest and Vitest. `kit` is Jest's `jest` or Vitest's `vi`. */
const { mkdtempSync } = require('node:fs');
const { expected, useClient, useMember } = require('./use.cjs');

module.exports = ({ test, expect, kit }, { quorate, client, recipes, testing, separate }) => {
  test('a member on disk', async () => {
    expect(await useMember(quorate, client, mkdtempSync('data-'))).toBe(expected.member);
  });

  test('the clients of both packages', async () => {
    const member = await testing.testMember({ secure: true });
    expect(member.client).toBeInstanceOf(client.Etcd);
    expect(await useClient(client, recipes, member.url, member.ca)).toBe(expected.client);
    expect(await useClient(separate.client, separate.recipes, member.url, member.ca)).toBe(expected.client);
    await member.close();
  });

  test('an outage, with fake timers', async () => {
    kit.useFakeTimers();
    const member = await testing.testMember();
    const etcd = client.connect(member.url);
    const outage = await member.disconnect();
    await expect(etcd.get('a', { timeoutMs: 200 })).rejects.toThrow(/ECONNRE|closed|reset/);
    const late = etcd.put('a', 'b');
    await outage.end();
    await late;
    expect((await etcd.get('a')).text()).toBe('b');
    await etcd.close();
    await member.close();
    kit.useRealTimers();
  });

  test('the error of a busy port', async () => {
    const member = await quorate.startMember();
    await expect(quorate.startMember({ listenClientUrls: member.clientUrl })).rejects.toThrow(
      /^listen tcp [\d.:]+ bind: address already in use$/,
    );
    await member.close();
  });
};
