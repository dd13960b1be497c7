// Proves: a client leaves a member only for one that has just served.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientConnection } from '../../wire/grpc/client.js';
import { EtcdError } from '../errors.js';
import type { Endpoint } from './endpoint.js';
import { FailoverSearch } from './failover-search.js';
import type { Link } from './link.js';
import { Links } from './links.js';

function searchWith(answers: readonly ('ok' | 'hangs' | 'noLeader' | 'userEmpty' | 'notSupportedForLearner')[]) {
  const events = { dialing() {}, connected() {}, failed() {}, disconnected() {} };
  const links = new Links(() => new Promise(() => {}), events);
  links.replace(answers.map((_, at) => ({ url: `${at}` }) as Endpoint));
  for (const link of links.all) link.connection = { http2: { open: true } } as ClientConnection;
  const suspect = links.all[0] as Link;
  const asked: Link[] = [];
  const confirm = async (link: Link) => {
    asked.push(link);
    const answer = answers[links.all.indexOf(link)] ?? 'ok';
    if (answer === 'hangs') await new Promise(() => {});
    else if (answer !== 'ok') throw EtcdError.of(answer, {});
  };
  const search = new FailoverSearch(links, confirm);
  return { links, asked, run: (isLogin = false) => search.run(suspect, isLogin) };
}

for (const [answers, wanted] of [
  [['ok', 'ok', 'ok'], 0],
  [['noLeader', 'noLeader', 'noLeader'], 0],
  [['noLeader', 'hangs', 'ok'], 2],
  [['noLeader', 'notSupportedForLearner', 'userEmpty'], 2],
] as const)
  test(`after ${answers.join(', ')}, calls go to member ${wanted}`, async () => {
    const { links, run } = searchWith(answers);
    equal(await run(), wanted !== 0);
    equal(links.choose(false), links.all[wanted]);
  });

test('a read does not clear a member that has let a login time out', async () => {
  const { links, run } = searchWith(['userEmpty', 'userEmpty']);
  await run(true);
  equal(links.choose(false), links.all[1]);
});

test('a member that the client has left is not checked', async () => {
  const { links, asked, run } = searchWith(['noLeader', 'ok']);
  links.failOver(...(links.all as [Link, Link]));
  await run();
  deepEqual(asked, []);
});

test('many failed calls cause one request', async () => {
  const { links, asked, run } = searchWith(['ok', 'ok']);
  await Promise.all([run(), run(), run()]);
  deepEqual(asked, [links.all[0]]);
});
