/** Sends a request to `/v2`, and returns all that a client sees of the response, except times and raft's position. */
import { Agent, request } from 'node:http';

const agent = new Agent({ keepAlive: true });
const patienceMs = 120_000;
const ignored = new Set(['date', 'x-raft-index', 'x-raft-term', 'connection', 'keep-alive']);
const formType = 'application/x-www-form-urlencoded';

/** `form` is the encoded body, and `type` its content type. `as` is a user, whose password is its name. */
export function ask(port, asked) {
  return new Promise((resolve, reject) => {
    const outgoing = send(port, asked, (response) => {
      let body = '';
      response.setEncoding('utf8');
      response.on('data', (text) => {
        body += text;
      });
      response.on('end', () => resolve({ ...headOf(response), body }));
    });
    outgoing.setTimeout(patienceMs, () => outgoing.destroy(new Error(`no response to ${asked.method} ${asked.path}`)));
    outgoing.on('error', reject);
  });
}

/** Begins to wait for events. Resolves when the head of the response is there. */
export function watch(port, path) {
  return new Promise((resolve, reject) => {
    const outgoing = send(port, { method: 'GET', path, agent: false }, (response) => {
      const watcher = { ...headOf(response), body: '', ended: false, leave: () => outgoing.destroy() };
      response.setEncoding('utf8');
      response.on('data', (text) => {
        watcher.body += text;
      });
      response.on('end', () => {
        watcher.ended = true;
      });
      response.on('error', () => {});
      resolve(watcher);
    });
    outgoing.on('error', reject);
  });
}

function send(port, { method = 'GET', path, form, type = formType, as, agent: chosen = agent }, answered) {
  const headers = form === undefined ? {} : { 'Content-Type': type, 'Content-Length': Buffer.byteLength(form) };
  if (as !== undefined) headers.Authorization = `Basic ${btoa(as.includes(':') ? as : `${as}:${as}`)}`;
  const outgoing = request({ agent: chosen, port, host: '127.0.0.1', method, path, headers }, answered);
  outgoing.end(form);
  return outgoing;
}

function headOf({ statusCode, statusMessage, headers }) {
  const kept = Object.entries(headers).filter(([name]) => !ignored.has(name));
  return { status: `${statusCode} ${statusMessage}`, headers: Object.fromEntries(kept.sort()) };
}
