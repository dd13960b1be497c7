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
import type { MemberApi } from '../ports/member-api.js';
import type { Mode } from '../ports/mode.js';
import { proposeOwn } from '../ports/own-requests.js';
import type { Replica } from '../replica/replica.js';
import type { RestoringFollower } from '../snapshot/restoring.js';

type PublishingMember = Pick<MemberApi, 'memberId' | 'clusterId' | 'leader' | 'term' | 'propose'> &
  Pick<Replica, 'requestTimeoutMs'>;

export interface PublicationParts {
  readonly member: PublishingMember;
  readonly mode: Mode;
  readonly log: Logger;
  mayBegin(): boolean;
}

export class Publication implements RestoringFollower {
  readonly #options: Pick<MemberOptions, 'name' | 'clientUrls'>;
  readonly #member: PublishingMember;
  readonly #mode: Mode;
  readonly #log: Logger;
  readonly #mayBegin: () => boolean;
  #state: 'no' | 'asked' | 'yes' = 'no';
  /** The number of announcements so far, and the term of the last one. */
  #asks = 0;
  #askedTerm = 0;
  readonly #onDone: (() => void)[] = [];

  constructor(options: Pick<MemberOptions, 'name' | 'clientUrls'>, { member, mode, log, mayBegin }: PublicationParts) {
    this.#mayBegin = mayBegin;
    this.#mode = mode;
    this.#options = options;
    this.#member = member;
    this.#log = log;
  }

  get done(): boolean {
    return this.#state === 'yes';
  }

  /** Registers a callback that runs once, when the cluster knows this member and it can serve. */
  whenDone(listener: () => void): void {
    this.#onDone.push(listener);
  }

  ended(): void {
    this.#askedTerm = 0;
    this.tick();
  }

  tick(): void {
    const { leader, term } = this.#member;
    // The leader can change in the middle of a restore, and `ended` asks the new one.
    if (this.#state === 'yes' || leader === noMember || this.#mode.current === 'restoring') return;
    if ((this.#state === 'asked' && term === this.#askedTerm) || !this.#mayBegin()) return;
    const ask = ++this.#asks;
    this.#state = 'asked';
    this.#askedTerm = term;
    const { name, clientUrls } = this.#options;
    const bytes = toBinary(
      ClusterMemberAttrSetRequestSchema,
      create(ClusterMemberAttrSetRequestSchema, {
        memberID: this.#member.memberId,
        memberAttributes: { name, clientUrls: [...clientUrls] },
      }),
    );
    proposeOwn(this.#member, requestField.clusterMemberAttrSet, bytes, (error) => {
      const isLast = ask === this.#asks;
      if (this.#state === 'yes' || (error !== undefined && !isLast)) return;
      const fields = this.#fields();
      this.#state = error === undefined ? 'yes' : 'no';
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
