/** Connects the steps that the dashboard shares with `quoratectl` to the gateway. */
import type { Init } from '../../src/base/message-table';
import { TxnRequest, TxnResponse } from '../../src/gen/api';
import { fetchJson, paced } from '../api/api';
import { type Json, jsonOf, messageIn } from '../api/gateway-json';

/** Sends transactions until the user stops the job. One that is under way is never abandoned. */
export const txnSender =
  (stopped: AbortSignal) =>
  async (txn: Init<TxnRequest>): Promise<TxnResponse> => {
    stopped.throwIfAborted();
    return messageIn(TxnResponse, await paced(() => fetchJson<Json>('v3/kv/txn', jsonOf(TxnRequest, txn)), stopped));
  };
