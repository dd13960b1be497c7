// Proves: responses that wait for a slow client stay as they are, although later turns use their memory again.
import { deepEqual } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { utf8 } from '../base/bytes.js';
import { pendingReceiver, type Serve } from '../http/exchange.js';
import { takeOver } from './accepted-socket.js';
import { Http1Server, http1Limits } from './http1/server.js';

const kind = { status: 200, headers: {} };
const bodyOf = (path: string) => path.repeat(1000);
const serve: Serve = (exchange) => {
  exchange.reply(kind, utf8(bodyOf(exchange.head.path)));
  return pendingReceiver;
};
const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: h\r\n\r\n`;

/** Sockets with TLS are written like those that were not taken over. */
for (const [name, prepared] of [
  ['written directly', takeOver],
  ['written as a stream', (socket: Socket) => socket],
] as const) {
  for (const atOnce of [1, 3]) {
    test(`a slow client gets its own responses: ${name}, ${atOnce} in a turn`, async () => {
      const http = new Http1Server(serve, http1Limits(1000));
      const server = createServer({ noDelay: true }).listen(0, '127.0.0.1');
      await once(server, 'listening');
      const dial = async () => {
        const client = connect((server.address() as AddressInfo).port, '127.0.0.1').setNoDelay(true);
        const accepted = prepared((await once(server, 'connection'))[0]);
        http.connect(accepted);
        return { client, accepted };
      };
      const slow = await dial();
      const other = await dial();
      const paths: string[] = [];
      while (slow.accepted.writableLength < 100_000) {
        const more = Array.from({ length: atOnce }, (_, i) => `/slow${paths.length + i}`);
        paths.push(...more);
        slow.client.write(more.map(get).join(''));
        await nextTurn();
        other.client.write(get('/other'));
        await once(other.client, 'data');
      }
      const all = Buffer.concat(await slow.client.end().toArray()).toString();
      other.client.destroy();
      server.close();
      const bodies = all.split(/HTTP\/1\.1 200 OK\r\n.*?\r\n\r\n/s).slice(1);
      deepEqual([bodies.length, bodies.findIndex((body, i) => body !== bodyOf(paths[i] ?? ''))], [paths.length, -1]);
    });
  }
}
