/**
 * What must be known before a watch begins: whether its client may read the keys, and which revision is the present one.
 *
 * The cluster is asked once for all clients with the same token and range that have come since the last question. So a
 * crowd that connects again costs a few questions. The answers also show if the cluster has been restored.
 */
import type { Caller } from '../../../client/caller.js';
import { kvService, type ResponseHeader } from '../../../gen/api.js';
import type { Span } from '../span.js';
import { type History, isBehind } from './history.js';

export class Entrance {
  readonly #caller: Caller;
  readonly #history: History;
  /** Questions on their way, and those that will follow them, by what they ask. */
  readonly #asked = new Map<string, Promise<unknown>>();
  readonly #next = new Map<string, Promise<ResponseHeader | undefined>>();

  constructor(caller: Caller, history: History) {
    this.#caller = caller;
    this.#history = history;
  }

  /** Rejects with `EtcdError` if the client may not read these keys. `isRecent`: the answer is not older than the call. */
  ask(span: Span, isRecent: boolean): Promise<ResponseHeader | undefined> {
    const name = `${isRecent} ${span.name}`;
    let answer = this.#next.get(name);
    if (answer === undefined) {
      answer = this.#askAfter(this.#asked.get(name), name, span, isRecent);
      this.#next.set(name, answer);
    }
    return answer;
  }

  async #askAfter(before: Promise<unknown> | undefined, name: string, span: Span, isRecent: boolean) {
    await before?.catch(() => {});
    this.#next.delete(name);
    const asked = isRecent ? this.#askLeader(span) : this.#askMember(span);
    this.#asked.set(name, asked);
    try {
      return await asked;
    } finally {
      if (this.#asked.get(name) === asked) this.#asked.delete(name);
    }
  }

  async #askMember(span: Span): Promise<ResponseHeader | undefined> {
    const before = this.#history.newest;
    const header = await this.#count(span, true);
    // Only the leader can tell a member that is behind from a cluster that has gone back.
    if (this.#history.saw(header) && header !== undefined && isBehind(header, before)) return this.#askLeader(span);
    return header;
  }

  async #askLeader(span: Span): Promise<ResponseHeader | undefined> {
    const before = this.#history.newest;
    const header = await this.#count(span, false);
    this.#history.confirmed(header, before);
    return header;
  }

  async #count({ key, rangeEnd }: Span, serializable: boolean): Promise<ResponseHeader | undefined> {
    const request = { key, rangeEnd, countOnly: true, limit: 1, serializable };
    return (await this.#caller.call(kvService.range, request)).header;
  }
}
