// @ts-check
/** gofail's HTTP API, in a worker thread. Source: go.etcd.io/gofail, `runtime/http.go`. */
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { parentPort, workerData } from 'node:worker_threads';
import { noSuchFailpoint, parseSettings, refusalOf } from './terms.js';

/**
 * What this thread shares with `failpoint.js`.
 *
 * @typedef {object} Shared
 * @property {string} host
 * @property {number} port
 * @property {[name: string, terms: string][]} settings
 * @property {Map<string, Int32Array>} counts
 * @property {import('node:worker_threads').MessagePort} changes
 * @property {Int32Array} unread
 * @property {Int32Array} responding
 */

/** @typedef {[status: number, body?: string]} Reply */

/** @type {Shared} */
const { host, port, settings, counts, changes, unread, responding } = workerData;
const names = [...counts.keys()].sort();
const enabled = new Map(settings);

const server = createServer(async (request, response) => {
  const body = await text(request).catch(() => undefined);
  if (body === undefined) return;
  Atomics.add(responding, 0, 1);
  response.on('close', () => {
    Atomics.sub(responding, 0, 1);
    Atomics.notify(responding, 0);
  });
  const [status, content] = replyTo(request.method, request.url?.slice(1) ?? '', body);
  const headers = { 'Content-Type': 'text/plain; charset=utf-8', ...(status === 405 && { Allow: 'GET, PUT, DELETE' }) };
  response.writeHead(status, headers).end(content);
});
// Whoever reaches this port can end the member, so without a host it stays on loopback.
server.listen(port, host || '127.0.0.1', () => parentPort?.postMessage('listening'));

/**
 * @param {string | undefined} method
 * @param {string} name
 * @param {string} body
 * @returns {Reply}
 */
function replyTo(method, name, body) {
  if (method === 'GET') return get(name);
  if (method === 'PUT') return name.toLowerCase() === 'failpoints' ? enableSeveral(body) : enable([[name, body]]);
  return method === 'DELETE' ? disable(name) : [405, 'Method not allowed\n'];
}

/** @type {(path: string) => Reply} */
function get(path) {
  if (path === '') return [200, names.map((name) => `${name}=${enabled.get(name) ?? ''}\n`).join('')];
  const name = path.replace(/\/count$/, '');
  const [terms, count] = [enabled.get(name), counts.get(name)];
  if (terms === undefined || count === undefined)
    return [name !== path && count !== undefined ? 500 : 404, `failed to GET: ${whyOff(name)}\n`];
  return [200, name === path ? `${terms}\n` : String(Atomics.load(count, 0))];
}

/** @type {(body: string) => Reply} */
function enableSeveral(body) {
  try {
    return enable(parseSettings(body));
  } catch (cause) {
    return [400, `fail to parse failpoint: ${/** @type {Error} */ (cause).message}\n`];
  }
}

/** @type {(wanted: Shared['settings']) => Reply} */
function enable(wanted) {
  const [refusal] = wanted.flatMap(([name, terms]) => refusalOf(names, name, terms) ?? []);
  if (refusal !== undefined) return [400, `fail to set failpoint: ${refusal}\n`];
  for (const [name, terms] of wanted) {
    enabled.set(name, terms);
    counts.get(name)?.fill(0);
    publish(name, terms);
  }
  return [204];
}

/** @type {(name: string) => Reply} */
function disable(name) {
  if (!enabled.delete(name)) return [400, `failed to delete failpoint ${whyOff(name)}\n`];
  publish(name, '');
  return [204];
}

/** @type {(name: string, terms: string) => void} */
function publish(name, terms) {
  changes.postMessage([name, terms]);
  Atomics.add(unread, 0, 1);
}

/** @param {string} name */
function whyOff(name) {
  return counts.has(name) ? 'failpoint: failpoint is disabled' : noSuchFailpoint;
}
