/** `quorate.History`: when revisions were written, and by whom. Any user may ask for times, but only root sees authors. */
import { preciseMsMax, revisionsPerCallMax } from '../base/write-times.js';
import {
  RevisionAtRequestSchema,
  RevisionAtResponseSchema,
  WriteInfo_Author,
  WritesRequestSchema,
  WritesResponseSchema,
} from '../gen/quoratepb/history_pb.js';
import type { HistoryLookup } from '../member/history/history-lookup.js';
import type { Method } from '../wire/grpc/service.js';
import { generatedHeader, generatedMethod } from './generated-method.js';
import type { Responder } from './responder.js';

export interface HistoryDeps {
  readonly responder: Responder;
  readonly lookup: Pick<HistoryLookup, 'writes' | 'revisionAt'>;
  wallMs(): number;
}

const hidden = { author: WriteInfo_Author.HIDDEN, user: '' };
const isRevision = (revision: number) => Number.isSafeInteger(revision) && revision > 0;

export function historyMethods({ responder, lookup, wallMs }: HistoryDeps): [string, Method][] {
  const writes = generatedMethod(responder, WritesRequestSchema, WritesResponseSchema, (request, reply) => {
    const revisions = request.writes.map(({ revision }) => Number(revision));
    if (revisions.length > revisionsPerCallMax || !revisions.every(isRevision)) return reply.reject('invalidRevisions');
    lookup.writes(revisions, reply.call, (found) => {
      if (reply.call.ended) return;
      // Check for root only now, because the caller may have lost the role while the peers were asked.
      const isRoot = responder.checkRoot(reply.call) === undefined;
      reply.send({
        header: generatedHeader(responder),
        writes: found.map(({ revision, notBeforeMs, notAfterMs, author, user }) => ({
          revision: BigInt(revision),
          notBeforeMs: BigInt(notBeforeMs),
          notAfterMs: BigInt(notAfterMs),
          ...(isRoot ? { author, user } : hidden),
        })),
      });
    });
  });
  const revisionAt = generatedMethod(responder, RevisionAtRequestSchema, RevisionAtResponseSchema, (request, reply) => {
    const timeMs = Number(request.timeMs);
    if (timeMs > wallMs() + preciseMsMax) return reply.reject('futureTime');
    lookup.revisionAt(Math.max(0, timeMs), reply.call, ({ revision, minRevision }) => {
      if (reply.call.ended) return;
      reply.send({ header: generatedHeader(responder), revision: BigInt(revision), minRevision: BigInt(minRevision) });
    });
  });
  return [
    ['/quorate.History/Writes', writes],
    ['/quorate.History/RevisionAt', revisionAt],
  ];
}
