/** Sends one HTTP/1.1 request, in the given pieces, and returns what a client sees of the response. */
import { Agent, request } from 'node:http';

const agent = new Agent({ keepAlive: true });
const patienceMs = 300_000;
/** Headers that clients rely on. The others describe the connection, or the time. */
const compared = [
  'content-type',
  'grpc-metadata-content-type',
  'www-authenticate',
  'location',
  'allow',
  'x-content-type-options',
  'access-control-allow-origin',
];

/**
 * With `lines`, the client leaves after that many lines of the response. The request is complete by then, because a Go
 * server sends nothing before that.
 */
export function ask(port, { method = 'POST', path, headers = {}, pieces = [], lines = Number.POSITIVE_INFINITY }) {
  const isWhole = lines === Number.POSITIVE_INFINITY;
  // Node would send the body of a GET without any frame.
  const frame =
    isWhole && pieces.length === 1 ? { 'Content-Length': pieces[0].length } : { 'Transfer-Encoding': 'chunked' };
  return new Promise((resolve, reject) => {
    const options = { agent, port, host: '127.0.0.1', method, path, headers: { ...frame, ...headers } };
    const outgoing = request(options, (response) => {
      let body = '';
      const done = () => resolve({ status: response.statusCode, headers: pick(response.headers), body });
      response.setEncoding('utf8');
      response.on('data', (text) => {
        body += text;
        if (body.split('\n').length <= lines) return;
        done();
        outgoing.destroy();
      });
      response.on('end', done);
      response.on('error', () => {});
    });
    outgoing.setTimeout(patienceMs, () => outgoing.destroy(new Error(`no response to ${method} ${path}`)));
    outgoing.on('error', reject);
    void send(outgoing, pieces);
  });
}

/** Each piece is sent in a turn of its own, so that it arrives in a chunk of its own. */
async function send(outgoing, pieces) {
  for (const piece of pieces) {
    outgoing.write(piece);
    await new Promise(setImmediate);
  }
  outgoing.end();
}

const pick = (headers) =>
  Object.fromEntries(compared.filter((name) => headers[name] !== undefined).map((name) => [name, headers[name]]));
