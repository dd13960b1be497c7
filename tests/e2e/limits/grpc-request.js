// @ts-check
/** gRPC requests that no client library would send. */
import { connect } from 'node:http2';
import { Writer } from '../../../dist/wire/proto/writer.js';
import { defer } from '../../harness/scope.js';

/**
 * A call by Node's own HTTP/2 client, which reads the response only if the test does.
 *
 * @param {import('../../harness/scope.js').Scope} scope
 * @param {string} url
 * @param {string} path
 * @param {Uint8Array} message
 * @param {string} [encoding] How the message is compressed.
 */
export function grpcRequest(scope, url, path, message, encoding) {
  const session = connect(url).on('error', () => {});
  defer(scope, () => session.destroy());
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
  const request = session.request({ ...headers, ...(encoding && { 'grpc-encoding': encoding }) }).on('error', () => {});
  const prefix = Buffer.of(encoding === undefined ? 0 : 1, 0, 0, 0, 0);
  prefix.writeUInt32BE(message.length, 1);
  request.end(Buffer.concat([prefix, message]));
  return request;
}

/** @param {number} depth */
export function nestedTxn(depth) {
  const [requestTxn, success] = [0x22, 0x12];
  let txn = new Writer().copy();
  for (let level = 0; level < 2 * depth; level++) {
    const writer = new Writer();
    writer.bytesField(level % 2 === 0 ? requestTxn : success, txn, 0, txn.length);
    txn = writer.copy();
  }
  return txn;
}
