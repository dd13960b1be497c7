/**
 * Announces this member's name and client URLs to the cluster, at each start, with retries until it succeeds. The
 * member serves no clients before that.
 *
 * A proposal may be lost together with the leader that received it. If a snapshot from the leader contains it, it is
 * applied without a call to its waiter. So the member repeats the announcement to each new leader, and after a
 * snapshot. At worst, the cluster gets it twice. Clients' proposals are not repeated: as in etcd, those that a snapshot
 * contains time out.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../../apply/request-field.js';
import { idToHex, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { ClusterMemberAttrSetRequestSchema } from '../../gen/membershippb/membership_pb.js';
import { errors } from '../../wire/errors.js';
import type { MemberOptions } from '../config/options.js';
import type { LocalMember } from '../local/local-member.js';
import { proposeInternal } from '../ports/internal-requests.js';
import type { MemberApi } from '../ports/member-api.js';
import type { Mode } from '../ports/mode.js';
import type { RestoreListener } from '../snapshot/restorer.js';

type PublishingMember = Pick<MemberApi, 'memberId' | 'clusterId' | 'leader' | 'term' | 'propose'> &
  Pick<LocalMember, 'requestTimeoutMs'>;

export interface PublicationDeps {
  readonly member: PublishingMember;
  readonly mode: Mode;
  readonly log: Logger;
  mayStart(): boolean;
}

export class Publication implements RestoreListener {
  readonly #options: Pick<MemberOptions, 'name' | 'clientUrls'>;
  readonly #member: PublishingMember;
  readonly #mode: Mode;
  readonly #log: Logger;
  readonly #mayStart: () => boolean;
  #state: 'idle' | 'proposed' | 'published' = 'idle';
  /** The number of announcements so far, and the term of the last one. */
  #attempts = 0;
  #proposedTerm = 0;
  readonly #onDone: (() => void)[] = [];

  constructor(options: Pick<MemberOptions, 'name' | 'clientUrls'>, { member, mode, log, mayStart }: PublicationDeps) {
    this.#mayStart = mayStart;
    this.#mode = mode;
    this.#options = options;
    this.#member = member;
    this.#log = log;
  }

  get done(): boolean {
    return this.#state === 'published';
  }

  /** Registers a callback that runs once, when the cluster knows this member and it can serve. */
  whenDone(listener: () => void): void {
    this.#onDone.push(listener);
  }

  restoreEnded(): void {
    this.#proposedTerm = 0;
    this.tick();
  }

  tick(): void {
    const { leader, term } = this.#member;
    if (this.#state === 'published' || leader === noMember) return;
    // Ignore leader changes during a restore, because `restoreEnded` proposes again.
    if (this.#mode.current === 'restoring') return;
    const isPendingInThisTerm = this.#state === 'proposed' && term === this.#proposedTerm;
    if (isPendingInThisTerm || !this.#mayStart()) return;
    const attempt = ++this.#attempts;
    this.#state = 'proposed';
    this.#proposedTerm = term;
    const { name, clientUrls } = this.#options;
    const bytes = toBinary(
      ClusterMemberAttrSetRequestSchema,
      create(ClusterMemberAttrSetRequestSchema, {
        memberID: this.#member.memberId,
        memberAttributes: { name, clientUrls: [...clientUrls] },
      }),
    );
    proposeInternal(this.#member, requestField.clusterMemberAttrSet, bytes, (error) => {
      const isSupersededFailure = error !== undefined && attempt !== this.#attempts;
      if (this.#state === 'published' || isSupersededFailure) return;
      const fields = this.#fields();
      this.#state = error === undefined ? 'published' : 'idle';
      if (error !== undefined) {
        const failed = { ...fields, error: errors[error].text };
        return this.#log.warn('failed to publish local member to cluster through raft', failed);
      }
      const cluster = { 'cluster-id': idToHex(this.#member.clusterId) };
      this.#log.info('published local member to cluster through raft', { ...fields, ...cluster });
      for (const listener of this.#onDone) listener();
    });
  }

  #fields() {
    const { name, clientUrls } = this.#options;
    return {
      'local-member-id': idToHex(this.#member.memberId),
      'local-member-attributes': `{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}`,
      'publish-timeout': `${this.#member.requestTimeoutMs / 1000}s`,
    };
  }
}
