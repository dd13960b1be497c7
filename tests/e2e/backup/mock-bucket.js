// @ts-check
/** A bucket on loopback whose refusals a test decides. It checks no signatures: the tests with SeaweedFS do. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { defer } from '../../harness/scope.js';

/** @import { Scope } from '../../harness/scope.js' */
/** @typedef {{ method: string, path: string, query: URLSearchParams, headers: import('node:http').IncomingHttpHeaders, body: Buffer }} Request */
/** @typedef {[status: number, body?: string | Buffer, headers?: Record<string, string>]} Reply */

/**
 * Returns the server's URL.
 *
 * @param {Scope} scope
 * @param {(request: Request) => Reply} answer
 */
export async function serve(scope, answer) {
  const server = createServer(async (request, response) => {
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://localhost');
    const body = await buffer(request).catch(() => undefined);
    if (body === undefined) return;
    const [status, text, headers] = answer({
      method: request.method ?? '',
      path: decodeURIComponent(pathname),
      query,
      headers: request.headers,
      body,
    });
    response.writeHead(status, headers).end(text);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  defer(scope, () => server.close().closeAllConnections());
  return `http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}`;
}

/** @type {(status: number, code: string, headers?: Record<string, string>) => Reply} */
export const refusal = (status, code, headers = {}) => [
  status,
  `<Error><Code>${code}</Code><Message>refused</Message></Error>`,
  headers,
];

/**
 * @param {Scope} scope
 * @param {(request: Request, key: string) => Reply | undefined} refuse
 */
export async function startBucket(scope, refuse) {
  /** @type {Map<string, Buffer>} */
  const objects = new Map();
  const endpoint = await serve(scope, (request) => {
    const key = request.path.split('/').slice(2).join('/');
    const refused = refuse(request, key);
    if (refused !== undefined) return refused;
    if (key === '') return [200, listing(objects, request.query)];
    if (request.method === 'GET') return objects.has(key) ? [200, objects.get(key) ?? ''] : refusal(404, 'NoSuchKey');
    if (request.method === 'PUT') objects.set(key, request.body);
    else objects.delete(key);
    return [200];
  });
  return { endpoint, objects };
}

/** @type {(objects: Map<string, Buffer>, query: URLSearchParams) => string} */
function listing(objects, query) {
  const [prefix, after] = [query.get('prefix') ?? '', query.get('start-after') ?? ''];
  const keys = [...objects.keys()].filter((key) => key.startsWith(prefix) && key > after).sort();
  const rows = keys.map((key) => {
    const folder = query.has('delimiter') ? key.slice(0, key.indexOf('/', prefix.length) + 1) : '';
    if (folder !== '') return `<CommonPrefixes><Prefix>${folder}</Prefix></CommonPrefixes>`;
    return `<Contents><Key>${key}</Key><Size>${objects.get(key)?.length}</Size></Contents>`;
  });
  return `<ListBucketResult>${[...new Set(rows)].join('')}</ListBucketResult>`;
}
