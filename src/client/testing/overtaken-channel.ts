/** A channel on which later calls overtake one transaction, as they can inside of a Go etcd. */
import type { Init, Method } from '../../base/message-table.js';
import { kvService, type TxnRequest } from '../../gen/api.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { abortable } from '../abortable.js';
import type { CallOptions } from '../caller.js';
import { Channel } from '../channel/channel.js';
import { EtcdError } from '../errors.js';

/** Sends the transaction, also if its caller has cancelled it. Resolves when it was applied. */
type Pass = () => Promise<unknown>;

export class OvertakenChannel extends Channel {
  #trap: { readonly isUnanswered: boolean; caught(pass: Pass): void } | undefined;

  /** Resolves when the next transaction that writes is held back. With `isUnanswered`, its caller gets an error. */
  holdNextWrite({ isUnanswered = false } = {}): Promise<Pass> {
    return new Promise((caught) => {
      this.#trap = { isUnanswered, caught };
    });
  }

  override call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    const trap = this.#trap;
    if (trap === undefined || method.path !== kvService.txn.path || !writes(request as Init<TxnRequest>))
      return super.call(method, request, options);
    this.#trap = undefined;
    const send = () => super.call(method, request);
    const response: Promise<Response> = new Promise((resolve) =>
      trap.caught(() => {
        resolve(send());
        return response;
      }),
    );
    if (trap.isUnanswered)
      return Promise.reject(new EtcdError(grpcCode.unavailable, 'lost', { isOutcomeUnknown: true }));
    return abortable(response, options?.signal);
  }
}

const writes = ({ success = [] }: Init<TxnRequest>): boolean => success.some((each) => each.requestRange === undefined);
