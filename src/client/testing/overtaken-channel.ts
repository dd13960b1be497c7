/** A channel on which later calls overtake one transaction, as they can inside of a Go etcd. */
import type { Init, Method } from '../../base/message-table.js';
import { kvService, type TxnRequest } from '../../gen/api.js';
import type { CallOptions } from '../caller.js';
import { Channel } from '../channel/channel.js';
import { whileWanted } from '../while-wanted.js';

/** Sends the transaction, also if its caller has cancelled it. Resolves when it was applied. */
type Pass = () => Promise<unknown>;

export class OvertakenChannel extends Channel {
  #caught: ((pass: Pass) => void) | undefined;

  /** Resolves when the next transaction that writes is held back. */
  holdNextWrite(): Promise<Pass> {
    return new Promise((resolve) => {
      this.#caught = resolve;
    });
  }

  override call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    const caught = this.#caught;
    if (caught === undefined || method.path !== kvService.txn.path || !writes(request as Init<TxnRequest>))
      return super.call(method, request, options);
    this.#caught = undefined;
    const send = () => super.call(method, request);
    const response: Promise<Response> = new Promise((resolve) =>
      caught(() => {
        resolve(send());
        return response;
      }),
    );
    return whileWanted(response, options?.signal);
  }
}

const writes = ({ success = [] }: Init<TxnRequest>): boolean => success.some((each) => each.requestRange === undefined);
