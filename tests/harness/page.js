/**
 * Asks a server for a page, to learn whether it is up, or leads.
 *
 * This uses a connection and a timer of its own. A suite once waited for ever with neither a socket nor a timer left,
 * probably in a `fetch` with `AbortSignal.timeout`.
 */
import { get } from 'node:http';

/** Resolves with the text of a page, or with undefined unless all of it arrives in time with status 200. */
export function pageOf(port, path, timeoutMs) {
  return new Promise((resolve) => {
    const finish = (text) => {
      clearTimeout(timer);
      request.destroy();
      resolve(text);
    };
    const timer = setTimeout(finish, timeoutMs);
    const request = get({ host: '127.0.0.1', port, path, agent: false }, (response) => {
      const pieces = [];
      response.on('data', (piece) => pieces.push(piece));
      response.on('end', () => finish(response.statusCode === 200 ? Buffer.concat(pieces).toString() : undefined));
      response.on('error', () => finish(undefined));
    });
    request.on('error', () => finish(undefined));
  });
}
