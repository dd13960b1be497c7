/** Asks the cluster when revisions were written, and by whom, for `history`, `undo` and `--time`. */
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
export const revisionAt = (session: Session, flag: string) => lookUpTime(session, `--${flag}`, session.text(flag));

/** Returns the revision that was current at a time, and prints it to standard error. `name` stands for it in errors. */
export async function revisionOfTime(session: Session, name: string, word: string): Promise<number> {
  const { revision, minRevision, time } = await lookUpTime(session, name, word);
  if (revision === 0) {
    const hint =
      minRevision > 0
        ? `It was ${minRevision} or a later one.`
        : 'It is before a compaction or the first recorded write, or the clock of the member was set back.';
    throw new Failure(`the revision at ${time} is unknown\nHint: ${hint}`, exitCode.error);
  }
  session.output.err(`Reading revision ${revision}, which was current at ${time}.\n`);
  return revision;
}

async function lookUpTime(
  session: Session,
  name: string,
  word: string,
): Promise<RevisionAtResponse & { readonly time: string }> {
  const timeMs = parseTimeMs(word, Date.now());
  if (!timeMs.ok) throw badArguments(`${name}: ${timeMs.why}`);
  session.output.err(localTimeNote(word));
  try {
    const found = await session.call(historyService.revisionAt, { timeMs: timeMs.value });
    return { ...found, time: new Date(timeMs.value).toISOString() };
  } catch (cause) {
    throw isUnimplemented(cause)
      ? new Failure(`cannot use ${name}, because ${unsupportedText}`, exitCode.error)
      : cause;
  }
}
