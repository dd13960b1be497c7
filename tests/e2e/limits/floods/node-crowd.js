/** Node's own HTTP/2 client (nghttp2) with a thousand concurrent calls, as `@grpc/grpc-js` makes them. */
import { connect } from 'node:http2';
import { prefix } from './call-frames.js';

const callsAtOnce = 1_000;
const rounds = 4;
const message = Buffer.concat([prefix(10), Buffer.from('\x0a\x05crowd\x12\x01x')]);
const headers = {
  ':method': 'POST',
  ':path': '/etcdserverpb.KV/Put',
  'content-type': 'application/grpc',
  te: 'trailers',
};

export async function nodeCrowd(port) {
  const session = connect(`http://127.0.0.1:${port}`);
  const problems = [];
  let answered = 0;
  session.on('error', (error) => problems.push(String(error)));
  session.on('goaway', (code, _id, words) => problems.push(`GOAWAY ${code} ${words ?? ''}`));
  for (let round = 0; round < rounds; round++) {
    const statuses = await Promise.all(Array.from({ length: callsAtOnce }, () => call(session)));
    answered += statuses.filter((status) => status === '0').length;
    problems.push(...statuses.filter((status) => status !== '0').map((status) => `a call ended with ${status}`));
  }
  session.close();
  return { answered, problems: [...new Set(problems)].slice(0, 3) };
}

function call(session) {
  return new Promise((resolve) => {
    const stream = session.request(headers);
    let status = 'no status';
    stream.on('trailers', (trailers) => {
      status = trailers['grpc-status'];
    });
    stream.on('error', (error) => {
      status = String(error);
    });
    stream.on('close', () => resolve(status));
    stream.resume();
    stream.write(message);
    stream.end();
  });
}
