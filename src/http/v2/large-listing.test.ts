// Proves: a large listing is written in slices, and shows the store at one moment. Writes wait for it, and later listings
// wait for the write.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Chores } from '../../base/chores.js';
import { FewMembers } from '../../testing/few-members.js';
import { askV2, serveV2 } from '../../testing/v2-member.js';

const count = 5000;

test('listings and writes take turns', () => {
  const few = new FewMembers(1, { servesV2: true });
  const member = few.untilLed();
  const chores = new Chores();
  const serve = serveV2(member, chores);
  const order: string[] = [];
  const send = (name: string, method: string, target: string) =>
    askV2(serve, method, `/keys${target}`, { answered: () => order.push(name) });
  const turn = () => {
    few.turn();
    chores.run(few.nowMs);
  };
  for (let i = 0; i < count; i++) send('fill', 'PUT', `/d${i % 7}/${i}?value=1`);
  few.until(() => order.length === count, 'all keys');
  order.length = 0;

  const all = '/?recursive=true&sorted=true';
  const first = send('first', 'GET', all);
  turn();
  const write = send('write', 'PUT', '/late?value=1');
  for (let i = 0; i < 2; i++) turn();
  const second = send('second', 'GET', all);
  const small = send('small', 'GET', '/d1/1');
  let turns = 0;
  for (; order.length < 4 && turns < 100; turns++) turn();

  deepEqual(order, ['small', 'first', 'write', 'second']);
  ok(turns > 5, `${turns} turns`);
  equal(JSON.parse(askV2(serve, 'GET', '/stats/store').body).getsSuccess, 3, 'each is counted once');
  const keysIn = (body: string) => JSON.parse(body).node.nodes.map(({ key }: { key: string }) => key);
  const directories = ['/d0', '/d1', '/d2', '/d3', '/d4', '/d5', '/d6'];
  deepEqual(keysIn(first.body), directories);
  deepEqual(keysIn(second.body), [...directories, '/late']);
  equal(first.body.match(/"value"/g)?.length, count);
  ok(write.body.includes('"key":"/late"') && small.body.includes('"key":"/d1/1"'));
});

test('a few large values are listed in slices, too', () => {
  const few = new FewMembers(1, { servesV2: true });
  const chores = new Chores();
  const serve = serveV2(few.untilLed(), chores);
  const writes = Array.from({ length: 10 }, (_, i) => askV2(serve, 'PUT', `/keys/d/${i}?value=${'<'.repeat(100_000)}`));
  few.until(() => writes.every(({ status }) => status === 201), 'all keys');
  const listing = askV2(serve, 'GET', '/keys/d');
  let turns = 0;
  for (; chores.busy; turns++) chores.run(few.nowMs);
  ok(turns >= writes.length, `${turns} turns`);
  equal(JSON.parse(listing.body).node.nodes.length, writes.length);
});

test('a member that stops does not wait for a listing', () => {
  const few = new FewMembers(1, { servesV2: true });
  const member = few.untilLed();
  few.until(() => member.parts.v2.state === 'open', 'the store');
  ok(member.parts.v2.listings.begin());
  askV2(serveV2(member), 'PUT', '/keys/a');
  few.pass(100);
  ok(member.parts.member.isApplying);
  member.parts.member.stop();
  ok(!member.parts.member.isApplying);
});
