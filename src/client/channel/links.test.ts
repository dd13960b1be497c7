// Proves: a client leaves its preferred endpoints only if none of them can serve.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientConnection } from '../../wire/grpc/client.js';
import type { Endpoint } from './endpoint.js';
import type { Link } from './link.js';
import { Links } from './links.js';

const connection = { http2: { open: true, heardMs: 0, suspect() {} } } as unknown as ClientConnection;

function linksOf() {
  const links = new Links(() => new Promise(() => {}), {
    dialing() {},
    connected() {},
    failed() {},
    disconnected() {},
  });
  const endpointsOf = (...urls: string[]) => urls.map((url) => ({ url }) as Endpoint);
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
