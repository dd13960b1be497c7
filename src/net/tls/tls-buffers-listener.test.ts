// Proves: a connection that must give up its TLS buffers first finishes the request that it is serving.
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { Agent, get } from 'node:https';
import type { Readable } from 'node:stream';
import { test } from 'node:test';
import { bodiless } from '../../http/exchange.js';
import { nonGrpcHandler } from '../../http/http2.js';
import { createGrpcServer } from '../../wire/grpc/server.js';
import { ConnectionLimiter } from '../connection-limiter.js';
import { limits, listenerWith, ofServer, open, trusting } from '../fixtures/tls-files.js';
import { Http1Server } from '../http1/server.js';
import { TlsBuffers } from './tls-buffers.js';

const body = 'x'.repeat(50_000);
const read = async (stream: Readable) => (await stream.toArray()).join('');

function deferred() {
  let resolve = () => {};
  const promise = new Promise<void>((done) => (resolve = done));
  return { promise, resolve };
}

const clients = {
  'HTTP/2'(url: string) {
    const session = connect(url, trusting);
    return { closed: once(session, 'close'), send: (path: string) => read(session.request({ ':path': path })) };
  },
  'HTTP/1.1'(url: string) {
    const [agent, closed] = [new Agent({ ...trusting, keepAlive: true, maxSockets: 1 }), deferred()];
    const send = async (path: string) => {
      const request = get(url + path, { agent }).on('socket', (socket) => socket.on('close', () => closed.resolve()));
      return read((await once(request, 'response'))[0]);
    };
    return { closed: closed.promise, send };
  },
};

for (const [protocol, client] of Object.entries(clients))
  test(`a connection with ${protocol} is closed for its buffers only after its response`, async () => {
    const [held, released, dismissed] = [deferred(), deferred(), deferred()];
    const serve = bodiless(({ path }, respond) => {
      if (path !== '/held') return respond({ status: 200, headers: {}, body });
      held.resolve();
      void released.promise.then(() => respond({ status: 200, headers: {}, body: 'late' }));
    });
    const buffers = new TlsBuffers(() => 0, dismissed.resolve);
    const listener = listenerWith({ connections: new ConnectionLimiter(() => 10, 0, dismissed.resolve, buffers) });
    const url = await open(listener, 'https', ofServer);
    const grpc = createGrpcServer(new Map(), { plain: nonGrpcHandler(serve, limits) });
    listener.serve({ grpc, http1: new Http1Server(serve, limits) });

    const [first, second] = [client(url), client(url)];
    equal(await first.send('/'), body);
    const late = first.send('/held').catch(String);
    await held.promise;
    equal(await second.send('/'), body);
    await dismissed.promise;
    released.resolve();
    equal(await late, 'late');
    await first.closed;
  });
