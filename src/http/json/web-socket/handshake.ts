/** The opening handshake of WebSocket, and where its requests carry a token. Source: RFC 6455, section 4.2. */
import { text, utf8 } from '../../../base/bytes.js';
import { sha1 } from '../../../base/hashes/digest.js';
import { Writer } from '../../../wire/proto/writer.js';
import { errorResponse, type HttpHead, type HttpResponse } from '../../message.js';
import { writeBase64 } from '../base64.js';

type Headers = HttpHead['headers'];

/** Every server appends this to the client's key. */
const acceptGuid = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
/** The base64 form of 16 bytes. */
const validKey = /^[A-Za-z0-9+/]{22}==$/;
const versionHeader = { 'Sec-Websocket-Version': '13' };

const hasToken = (header: string | undefined, token: string) =>
  (header ?? '').split(',').some((each) => each.trim().toLowerCase() === token);

export function isWebSocketUpgrade({ connection, upgrade }: Headers): boolean {
  return hasToken(connection, 'upgrade') && hasToken(upgrade, 'websocket');
}

/** Returns an error response if the request is not a valid handshake. */
export function checkHandshake({ method, headers }: HttpHead): HttpResponse | undefined {
  if (method !== 'GET') return errorResponse(405, 'Method Not Allowed', versionHeader);
  const isValid = hasToken(headers['sec-websocket-version'], '13') && validKey.test(headers['sec-websocket-key'] ?? '');
  return isValid ? undefined : errorResponse(400, 'Bad Request', versionHeader);
}

export function handshakeHeaders(headers: Headers): Record<string, string> {
  const encoded = new Writer(28);
  const digest = sha1(utf8(`${headers['sec-websocket-key']}${acceptGuid}`));
  writeBase64(encoded, digest, 0, digest.length);
  return {
    Upgrade: 'websocket',
    Connection: 'Upgrade',
    'Sec-WebSocket-Accept': text(encoded.copy()),
    ...(headers['sec-websocket-protocol']?.startsWith('Bearer') === true && { 'Sec-WebSocket-Protocol': 'Bearer' }),
  };
}

/**
 * The client's token. Browsers cannot set the header `Authorization` here, so they send the token as a protocol
 * (`Bearer, <token>`) or as a cookie.
 */
export function authorizationOf(headers: Headers): string | undefined {
  const [, cookie] = /(?:^|;)\s*token=([^;]*)/.exec(headers.cookie ?? '') ?? [];
  if (cookie !== undefined) return `Bearer ${cookie}`;
  const [, token] = /Bearer,(.*)$/.exec(headers['sec-websocket-protocol'] ?? '') ?? [];
  return token === undefined ? headers.authorization : `Bearer ${token.trim()}`;
}
