/** Asks the cluster when revisions were written, and by whom, for `history` and `get --time`. */
import { writesRequest } from '../../../base/write-times.js';
import { EtcdError } from '../../../client/errors.js';
import { historyService, type RevisionAtResponse, type WriteInfo } from '../../../gen/api.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import { localTimeNote, parseTimeMs } from '../../backup-time.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';

const isUnimplemented = (cause: unknown) => cause instanceof EtcdError && cause.code === grpcCode.unimplemented;
export const unsupportedText = 'the endpoint does not record times and users: it is etcd, a proxy or an older Quorate';

/** Returns undefined if the endpoint does not have the service. */
export async function writesOf(
  session: Session,
  revisions: readonly number[],
): Promise<readonly WriteInfo[] | undefined> {
  try {
    return (await session.call(historyService.writes, writesRequest(revisions))).writes;
  } catch (cause) {
    if (isUnimplemented(cause)) return undefined;
    throw cause;
  }
}

/** Looks up the time that `flag` gives. */
export async function revisionAt(
  session: Session,
  flag: string,
): Promise<RevisionAtResponse & { readonly time: string }> {
  const timeMs = parseTimeMs(session.text(flag), Date.now());
  if (!timeMs.ok) throw badArguments(`--${flag}: ${timeMs.why}`);
  session.output.err(localTimeNote(session.text(flag)));
  try {
    const found = await session.call(historyService.revisionAt, { timeMs: timeMs.value });
    return { ...found, time: new Date(timeMs.value).toISOString() };
  } catch (cause) {
    throw isUnimplemented(cause)
      ? new Failure(`cannot use --${flag}, because ${unsupportedText}`, exitCode.error)
      : cause;
  }
}
