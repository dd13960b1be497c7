// Proves: members find each other through a directory of the v2 API, and each kind of answer has the right consequence.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { test } from 'node:test';
import { silentLogger } from '../../../base/logger.js';
import { registrantOf } from '../../../cluster/discovery.js';
import { listen } from '../../../net/fixtures/test-server.js';
import { clusterAtUrl, membersByUrl } from './by-url.js';
import { DiscoveryFailed } from './joining.js';

/** One directory of etcd's v2 API, as far as members use it. The suite `proxy` tries a real etcd. */
class Directory {
  readonly #nodes = new Map<string, { value: string; createdIndex: number }>();
  #index = 0;
  #waiting: (() => void)[] = [];
  /** Scripted responses, served before the normal ones. */
  readonly scripted: { status: number; body: string }[] = [];
  readonly #server = createServer((request, response) => void this.#serve(request, response));

  async start(size?: string): Promise<string> {
    if (size !== undefined) this.put('_config/size', size);
    return `http://127.0.0.1:${await listen(this.#server)}/v2/keys/token/`;
  }

  put(name: string, value: string): boolean {
    if (this.#nodes.has(name)) return false;
    this.#nodes.set(name, { value, createdIndex: ++this.#index });
    for (const wake of this.#waiting.splice(0)) wake();
    return true;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const form = new URLSearchParams(Buffer.concat(await request.toArray()).toString());
    const url = new URL(request.url ?? '', 'http://a');
    const name = url.pathname.replace(/^\/v2\/keys\/token\/?/, '');
    const respond = (status: number, body: object) => {
      response.writeHead(status, { 'X-Etcd-Index': String(this.#index) });
      response.end(JSON.stringify(body));
    };
    const next = this.scripted.shift();
    if (next !== undefined) {
      response.writeHead(next.status).end(next.body);
    } else if (request.method === 'PUT') {
      if (this.put(name, form.get('value') ?? '')) respond(201, { node: {} });
      else respond(412, { errorCode: 105, message: 'Key already exists', cause: name, index: this.#index });
    } else if (url.searchParams.has('wait')) {
      if (Number(url.searchParams.get('waitIndex')) > this.#index)
        await new Promise<void>((resolve) => this.#waiting.push(resolve));
      respond(200, { node: {} });
    } else if (name === '') {
      const nodes = [...this.#nodes].filter(([key]) => !key.startsWith('_'));
      respond(200, {
        node: { dir: true, nodes: nodes.map(([key, node]) => ({ key: `/token/${key}`, ...node })).reverse() },
      });
    } else {
      const node = this.#nodes.get(name);
      if (node === undefined)
        respond(404, { errorCode: 100, message: 'Key not found', cause: name, index: this.#index });
      else respond(200, { node });
    }
  }
}

const join = (url: string, name: string, port: number) =>
  membersByUrl({ url }, { name, advertisePeerUrls: [`http://127.0.0.1:${port}`] }, silentLogger);
const expectRejected = (joining: Promise<string>, reason: string) =>
  rejects(joining, { message: `failed to join discovery cluster (${reason})` });

test('three members and a proxy find the cluster, and a fourth member is told that it is full', async () => {
  const url = await new Directory().start('3');
  const proxy = clusterAtUrl({ url }, silentLogger);
  const clusters = await Promise.all([join(url, 'a', 1), join(url, 'b', 2), join(url, 'c', 3), proxy]);
  equal(new Set(clusters).size, 1);
  deepEqual(clusters[0]?.split(',').sort(), ['a=http://127.0.0.1:1', 'b=http://127.0.0.1:2', 'c=http://127.0.0.1:3']);
  await rejects(join(url, 'd', 4), (cause) => cause instanceof DiscoveryFailed && cause.isFull);
  equal(await join(url, 'a', 1), clusters[0], 'a member that starts again keeps its place');
});

test('mistakes in the directory, and answers of something else', async () => {
  await expectRejected(join(await new Directory().start(), 'a', 1), 'discovery: size key not found');
  await expectRejected(join(await new Directory().start('many'), 'a', 1), 'discovery: size key is bad');
  await rejects(clusterAtUrl({ url: await new Directory().start('many') }, silentLogger), DiscoveryFailed);
  await expectRejected(join(await new Directory().start('0'), 'a', 1), 'discovery: size key is bad');
  for (const [status, body, reason] of [
    [200, '<html>', 'discovery: bad discovery endpoint'],
    [404, '404 page not found', 'discovery: bad discovery endpoint (status 404)'],
    [
      401,
      '{"errorCode":110,"message":"Insufficient credentials","cause":"x","index":7}',
      '110: Insufficient credentials (x) [7]',
    ],
  ] as const) {
    const directory = new Directory();
    const url = await directory.start('1');
    directory.scripted.push({ status, body });
    await expectRejected(join(url, 'a', 1), reason);
  }
  const directory = new Directory();
  const twins = await directory.start('2');
  const { id, urls } = registrantOf('a', ['http://127.0.0.1:1'], twins);
  directory.put(id, urls);
  await expectRejected(join(twins, 'a', 2), 'discovery: found duplicate name "a"');
  await expectRejected(join(twins, 'b', 1), 'discovery: found duplicate id: another member has the same peer URLs');
});

test('redirects are followed, also to register', async () => {
  const { origin, pathname } = new URL(await new Directory().start('1'));
  const moved = createServer(({ url }, response) => response.writeHead(301, { location: origin + url }).end());
  equal(await join(`http://127.0.0.1:${await listen(moved)}${pathname}`, 'a', 1), 'a=http://127.0.0.1:1');
  const circle = createServer(({ url }, response) => response.writeHead(301, { location: url }).end());
  await expectRejected(
    join(`http://127.0.0.1:${await listen(circle)}/a`, 'a', 1),
    'discovery: bad discovery endpoint (status 301)',
  );
});

test('a single member that has lost its data does not found its cluster again', async () => {
  const url = await new Directory().start('1');
  equal(await join(url, 'a', 1), 'a=http://127.0.0.1:1');
  await rejects(join(url, 'a', 1), /found duplicate id: .* its data is missing/);
});
