/** Single HTTP requests. `get` asks a member, for programs that have no peer transport because no member runs here yet. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { HttpRoute, type RequestHead, RouteAgent, type RouteOptions } from './http-route.js';
import { peerPlace } from './peers/peer-url.js';
import { dialErrorText } from './tls/tls-errors.js';

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Size limit of an answer. No member sends a longer one. */
const answerBytesMax = 4 << 20;

export interface AskOptions extends RouteOptions {
  /** For the whole answer. */
  readonly timeoutMs: number;
}

/** Rejects if no whole answer arrives. */
export async function get(url: string, path: string, options: AskOptions): Promise<Answer> {
  const route = new HttpRoute(peerPlace(url), options);
  try {
    return await answerTo(route, { method: 'GET', path, signal: AbortSignal.timeout(options.timeoutMs) });
  } catch (cause) {
    throw new Error(dialErrorText(cause as Error), { cause });
  }
}

/** Sends a request on a connection of its own. Resolves when the response begins. */
export function responseTo(route: HttpRoute, head: RequestHead, body?: string): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => new RouteAgent().open(route, head, resolve).on('error', reject).end(body));
}

/** The same with the whole body of the response. */
export async function answerTo(route: HttpRoute, head: RequestHead, body?: string): Promise<Answer> {
  const response = await responseTo(route, head, body);
  const pieces: Buffer[] = [];
  let bytes = 0;
  for await (const piece of response) {
    pieces.push(piece);
    bytes += piece.length;
    if (bytes > answerBytesMax) throw new Error('the answer is too long');
  }
  return { status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(pieces).toString() };
}
