/** Sends a transaction that may bypass an index. It is loaded on first use. */
import { TxnRequest, TxnResponse } from '../../src/gen/api';
import { fetchJson } from '../api/api';
import { type Json, jsonOf, messageIn } from '../api/gateway-json';
import { guardOf } from './index-review';
import type { TxnAnswer } from './store';

export async function sendGuarded(txn: Json): Promise<TxnAnswer> {
  const answers = new Map<TxnResponse, TxnAnswer>();
  const guard = guardOf(async (request) => {
    const answer = await fetchJson<Json & TxnAnswer>('v3/kv/txn', jsonOf(TxnRequest, request));
    const response = messageIn(TxnResponse, answer);
    answers.set(response, answer);
    return response;
  });
  return answers.get(await guard.send(messageIn(TxnRequest, txn))) ?? {};
}
