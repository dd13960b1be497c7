/** The writes of one editor or dialog. Each applies only if its key is still at the revision that the user has seen. */
import { equalBytes } from '../../src/base/bytes';
import { toBase64 } from '../api/bytes';
import { mayHaveApplied } from '../api/errors';
import { sendWrite, type Version, versionOf } from './store';

export type WriteResult =
  { readonly ok: true; readonly revision: number } | { readonly ok: false; readonly theirs: Version | undefined };

interface Write {
  readonly key: Uint8Array;
  /** The revision that the key must have, or 0 if it must not exist. */
  readonly revision: number;
  readonly request: object;
  /** The value that the key will have, if any. */
  readonly value?: Uint8Array;
  /** Whether a key looks as this write would leave it. */
  readonly explains: (found: Version | undefined) => boolean;
}

export class KeyWriter {
  /** The writes whose response was lost. If one of them was applied, the next attempt finds it, and that is no conflict. */
  #unconfirmed: Write[] = [];

  put(key: Uint8Array, value: Uint8Array, revision: number): Promise<WriteResult> {
    // Preserve the key's existing lease.
    const request = { request_put: { key: toBase64(key), value: toBase64(value), ignore_lease: revision !== 0 } };
    const isCreated = ({ version, lease }: Version) => version === 1 && lease === '0';
    const explains: Write['explains'] = (found) =>
      found !== undefined && equalBytes(found.value, value) && (revision !== 0 || isCreated(found));
    return this.#write({ key, revision, request, value, explains });
  }

  /** Attaches a key to a lease. Lease `0` detaches it. */
  attach({ key, value, revision }: Version, lease: string): Promise<WriteResult> {
    const request = { request_put: { key: toBase64(key), lease, ignore_value: true } };
    const explains: Write['explains'] = (found) => found?.lease === lease && equalBytes(found.value, value);
    return this.#write({ key, revision, request, value, explains });
  }

  remove(key: Uint8Array, revision: number): Promise<WriteResult> {
    const request = { request_delete_range: { key: toBase64(key) } };
    return this.#write({ key, revision, request, explains: (found) => found === undefined });
  }

  async #write(write: Write): Promise<WriteResult> {
    const key = toBase64(write.key);
    const txn = {
      compare: [{ key, target: 'MOD', result: 'EQUAL', mod_revision: String(write.revision) }],
      success: [write.request],
      failure: [{ request_range: { key } }],
    };
    const { header, succeeded, responses } = await sendWrite(txn, write.key, write.value).catch((cause: unknown) => {
      if (mayHaveApplied(cause)) this.#unconfirmed.push(write);
      throw cause;
    });
    const earlier = this.#unconfirmed.filter(
      (each) => each.revision === write.revision && equalBytes(each.key, write.key),
    );
    this.#unconfirmed = [];
    if (succeeded === true) return { ok: true, revision: Number(header?.revision) };
    const found = responses?.[0]?.response_range?.kvs?.[0];
    const theirs = found && versionOf(found);
    if (!earlier.some(({ explains }) => explains(theirs))) return { ok: false, theirs };
    if (write.explains(theirs)) return { ok: true, revision: theirs?.revision ?? 0 };
    return theirs === undefined ? { ok: false, theirs } : this.#write({ ...write, revision: theirs.revision });
  }
}
