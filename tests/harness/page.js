/**
 * Asks a server for a page, to learn whether it is up, or leads.
 *
 * This uses a connection and a timer of its own. A suite once waited for ever with neither a socket nor a timer left,
 * probably in a `fetch` with `AbortSignal.timeout`.
 */
import { get, request } from 'node:http';
import { text as textOf } from 'node:stream/consumers';

/** Resolves with the text of a page, or with undefined unless all of it arrives in time with status 200. */
export function pageOf(port, path, timeoutMs) {
  return new Promise((resolve) => {
    const finish = (text) => {
      clearTimeout(timer);
      sent.destroy();
      resolve(text);
    };
    const timer = setTimeout(finish, timeoutMs);
    const sent = get({ host: '127.0.0.1', port, path, agent: false }, (response) => {
      const pieces = [];
      response.on('data', (piece) => pieces.push(piece));
      response.on('end', () => finish(response.statusCode === 200 ? Buffer.concat(pieces).toString() : undefined));
      response.on('error', () => finish(undefined));
    });
    sent.on('error', () => finish(undefined));
  });
}

/**
 * Sends any request on a connection of its own. Unlike `fetch`, this can send a GET with a body. Resolves to
 * `{ status, headers, text }`, or to undefined if no complete response arrives.
 */
export function responseTo(url, { method = 'GET', headers = {}, body = '' } = {}) {
  const options = { method, agent: false, headers: { ...headers, 'content-length': Buffer.byteLength(body) } };
  return new Promise((resolve) => {
    const fail = () => resolve(undefined);
    const sent = request(url, options, (response) => {
      const { statusCode: status, headers } = response;
      textOf(response).then((text) => resolve({ status, headers, text }), fail);
    });
    sent.setTimeout(60_000, () => sent.destroy());
    sent.on('error', fail).end(body);
  });
}
