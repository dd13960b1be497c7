/** The routes at which other members ask for what their write history lacks. Bodies are those of `quorate.History`. */
import type { Init, Method } from '../base/message-table.js';
import { revisionsPerCallMax } from '../base/write-times.js';
import { historyService } from '../gen/api.js';
import { type HistoryLookup, peerRevisionAtPath, peerWritesPath } from '../member/history/history-lookup.js';
import { encode, tryDecode } from '../wire/proto/table-codec.js';
import { errorResponse, type Handler, methodNotAllowed } from './message.js';

/** A revision takes at most 13 bytes, with its tags and its length. */
const requestBytesMax = 13 * revisionsPerCallMax;
const headers = { 'Content-Type': 'application/protobuf' };

export function historyPeerRoutes(
  lookup: Pick<HistoryLookup, 'localWrites' | 'localRevisionAt' | 'peerCaller'>,
): (readonly [string, Handler])[] {
  const writes = handlerOf(historyService.writes, (request, done) =>
    lookup.localWrites(
      request.writes.map(({ revision }) => revision),
      lookup.peerCaller(),
      (found) => done({ writes: found }),
    ),
  );
  const revisionAt = handlerOf(historyService.revisionAt, ({ timeMs }, done) =>
    lookup.localRevisionAt(timeMs, lookup.peerCaller(), done),
  );
  return [
    [peerWritesPath, writes],
    [peerRevisionAtPath, revisionAt],
  ];
}

function handlerOf<Request, Response>(
  tables: Method<Request, Response>,
  handle: (request: Request, done: (response: Init<Response>) => void) => void,
): Handler {
  return ({ method, body }, respond) => {
    if (method !== 'POST') return respond(methodNotAllowed);
    const request = body.length > requestBytesMax ? undefined : tryDecode(tables.request, body);
    if (request === undefined) return respond(errorResponse(400, 'the request is malformed or too large'));
    handle(request, (response) => respond({ status: 200, headers, body: encode(tables.response, response) }));
  };
}
