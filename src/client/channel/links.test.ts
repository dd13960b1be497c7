// Proves: a client leaves its preferred endpoints only if none of them can serve, and retries reach a member that has not failed.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientConnection } from '../../wire/grpc/client.js';
import type { Endpoint } from './endpoint.js';
import type { Link } from './link.js';
import { Links } from './links.js';

const connection = { http2: { open: true, heardMs: 0, suspect() {} } } as unknown as ClientConnection;

const noLinks = () =>
  new Links(() => new Promise(() => {}), { dialing() {}, connected() {}, failed() {}, disconnected() {} });
const endpointsOf = (...urls: string[]) => urls.map((url) => ({ url }) as Endpoint);

function linksOf() {
  const links = noLinks();
  links.prefer(endpointsOf('first', 'second'));
  links.replace(endpointsOf('voter'));
  const [first, second, voter] = links.all as [Link, Link, Link];
  first.connection = voter.connection = connection;
  return { links, first, second, voter };
}

test('an open connection to a voter does not win over a preferred endpoint that has not been tried', () => {
  const { links, first, second, voter } = linksOf();
  first.shun('stopping', performance.now());
  equal(links.choose(false), undefined);
  second.connection = connection;
  equal(links.choose(false), second);
  second.shun('stopping', performance.now());
  equal(links.choose(false), voter);
});

test('an open connection to a preferred endpoint that has failed does not win over an untried voter', () => {
  const { links, first, second, voter } = linksOf();
  links.replace([voter.endpoint, { url: 'other voter' } as Endpoint]);
  for (const link of [first, second]) link.shun('no leader', 0);
  equal(links.choose(false), voter);
  first.isShunned = false;
  voter.shun('stopping', performance.now());
  equal(links.choose(false), undefined);
});

/** Returns where four renewals go if members answer only pings. The second endpoint is the known leader. */
function triedOf(urls: string, pauseMs: number): string {
  const links = noLinks();
  links.replace(endpointsOf(...urls));
  const http2 = { open: true, heardMs: 0, suspect() {} };
  for (const link of links.all) link.connection = { http2 } as unknown as ClientConnection;
  links.leader = links.all[1];
  let tried = '';
  for (let attempt = 1; attempt <= 4; attempt++) {
    const link = links.choose(true) as Link;
    tried += link.endpoint.url;
    http2.heardMs++;
    links.tick(attempt * pauseMs);
    links.avoid(link, attempt * pauseMs);
  }
  return tried;
}

test('renewals do not alternate between two of five members that leave them unanswered', () => {
  equal(triedOf('abcde', 5_000), 'bacb');
});

test('neither an old failure nor a majority of the members is avoided', () => {
  deepEqual([triedOf('abcde', 60_000), triedOf('abc', 5_000)], ['baba', 'baba']);
});
