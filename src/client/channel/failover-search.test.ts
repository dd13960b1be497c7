// Proves: a client leaves a member only for one that has just served.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientConnection } from '../../wire/grpc/client.js';
import { EtcdError } from '../errors.js';
import type { Endpoint } from './endpoint.js';
import { FailoverSearch } from './failover-search.js';
import type { Link } from './link.js';
import { Links } from './links.js';

/** A number is an answer that takes so many milliseconds. */
function searchWith(
  answers: readonly (number | 'ok' | 'hangs' | 'noLeader' | 'userEmpty' | 'notSupportedForLearner')[],
) {
  const events = { dialing() {}, connected() {}, failed() {}, disconnected() {} };
  const links = new Links(() => new Promise(() => {}), events);
  links.replace(answers.map((_, at) => ({ url: `${at}` }) as Endpoint));
  for (const link of links.all) link.connection = { http2: { open: true } } as ClientConnection;
  const suspect = links.all[0] as Link;
  const asked: Link[] = [];
  let nowMs = 0;
  const confirm = async (link: Link) => {
    asked.push(link);
    const answer = answers[links.all.indexOf(link)] ?? 'ok';
    if (answer === 'hangs') await new Promise(() => {});
    else if (typeof answer === 'number') nowMs += answer;
    else if (answer !== 'ok') throw EtcdError.of(answer, {});
  };
  const search = new FailoverSearch(links, confirm, () => nowMs);
  return {
    links,
    asked,
    pass: (ms: number) => (nowMs += ms),
    run: (isLogin = false, waitedMs = 200) => search.run(suspect, waitedMs, isLogin),
  };
}

for (const [answers, wanted] of [
  [['ok', 'ok', 'ok'], 0],
  [['noLeader', 'noLeader', 'noLeader'], 0],
  [['noLeader', 'hangs', 'ok'], 2],
  [['noLeader', 'notSupportedForLearner', 'userEmpty'], 2],
  [['noLeader', 300], 0],
  [['noLeader', 150], 1],
  [[800, 150], 0],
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

test('calls with a short timeout do not keep those with a longer one from moving', async () => {
  const { links, pass, run } = searchWith(['noLeader', 300]);
  await Promise.all([run(false, 200), run(false, 1_000)]);
  pass(500);
  await run(false, 200);
  equal(links.choose(false), links.all[1]);
});
