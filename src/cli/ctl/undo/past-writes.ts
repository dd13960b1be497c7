/** Reads the history of a prefix from the cluster, and for `undo --by`, who has written it. */
import { type Bytes, noBytes } from '../../../base/bytes.js';
import { revisionsPerCallMax } from '../../../base/write-times.js';
import { EtcdError } from '../../../client/errors.js';
import { type Span, spanOf } from '../../../client/kv/keys.js';
import { type Event, type WriteInfo, WriteInfoAuthor } from '../../../gen/api.js';
import { pastEvents } from '../data/past-events.js';
import { exitCode, Failure } from '../failure.js';
import { unsupportedText, writesOf } from '../kv/write-history.js';
import type { Session } from '../session.js';
import { Authorship, author, type PastWrite } from './authorship.js';
import type { Reversal } from './reversal.js';

const changesPerWatch = 10_000;

/** Throws unless the endpoint shows authors to this user. */
export async function authorshipOf(
  session: Session,
  user: string,
  job: Pick<Reversal, 'prefix' | 'revision' | 'planRevision'>,
): Promise<Authorship> {
  await authorsOf(session, [job.planRevision]);
  const { rangeEnd } = spanOf({ prefix: job.prefix }, noBytes);
  return new Authorship(async function* (key) {
    for (let after = job.revision; after < job.planRevision;) {
      const { keysByRevision, lastRevision } = await changesAfter(session, { key, rangeEnd }, after, job.planRevision);
      const revisions = [...keysByRevision.keys()];
      for (let at = 0; at < revisions.length; at += revisionsPerCallMax)
        for (const write of await authorsOf(session, revisions.slice(at, at + revisionsPerCallMax)))
          for (const each of keysByRevision.get(write.revision) ?? [])
            yield { key: each, author: authorOf(write, user) };
      after = lastRevision;
    }
  });
}

export async function* eventsBetween(
  session: Session,
  range: Span,
  afterRevision: number,
  untilRevision: number,
): AsyncGenerator<readonly Event[]> {
  const onCompacted = () => {
    throw EtcdError.of('compacted');
  };
  // Without fragments, one response may have a thousand revisions, with all their values.
  yield* pastEvents(
    await session.channel(),
    { ...range, fragment: true },
    { afterRevision, untilRevision, onCompacted },
  );
}

/** Reads the next part of the history, and closes its watch, which would buffer values while authors are looked up. */
async function changesAfter(session: Session, range: Span, afterRevision: number, untilRevision: number) {
  const keysByRevision = new Map<number, Bytes[]>();
  let [count, lastRevision] = [0, 0];
  for await (const events of eventsBetween(session, range, afterRevision, untilRevision))
    for (const { key, modRevision } of events.flatMap(({ kv }) => kv ?? [])) {
      if (++count > changesPerWatch && modRevision > lastRevision) return { keysByRevision, lastRevision };
      keysByRevision.getOrInsert(modRevision, []).push(key.slice());
      lastRevision = modRevision;
    }
  return { keysByRevision, lastRevision: untilRevision };
}

async function authorsOf(session: Session, revisions: readonly number[]): Promise<readonly WriteInfo[]> {
  const writes = await writesOf(session, revisions);
  if (writes === undefined) throw new Failure(`cannot use --by, because ${unsupportedText}`, exitCode.error);
  if (writes.some((write) => write.author === WriteInfoAuthor.HIDDEN))
    throw new Failure('--by needs the role root, because only root sees who wrote a key', exitCode.error);
  return writes;
}

function authorOf(write: WriteInfo, user: string): PastWrite['author'] {
  if (write.author === WriteInfoAuthor.UNKNOWN) return author.unknown;
  return write.author === WriteInfoAuthor.USER && write.user === user ? author.user : author.other;
}
