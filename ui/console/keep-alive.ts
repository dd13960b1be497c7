/** The browser's replacement for `src/cli/ctl/lease/keep-alive.ts`: each renewal is a request, not part of a stream. */
import { LeaseKeepAliveResponse } from '../../src/gen/api';
import { resultsIn, send } from '../api/api';
import { etcdErrorOf } from '../api/gateway-call';
import { type Json, messageIn } from '../api/gateway-json';
import { consoleErrorOf } from './connect';
import { deadlineIn } from './interruption';
import { setTimeout as sleep } from './node-shims';

export class KeepAlive implements Disposable {
  readonly #id: bigint;
  /** The value of `--command-timeout`, or 0 for no timeout. */
  readonly #timeoutMs: number;

  constructor(_channel: unknown, id: bigint, timeoutMs: number) {
    this.#id = id;
    this.#timeoutMs = timeoutMs;
  }

  async first(): Promise<LeaseKeepAliveResponse> {
    try {
      const response = await send('v3/lease/keepalive', { ID: String(this.#id) }, deadlineIn(this.#timeoutMs));
      for await (const result of resultsIn<Json>(response)) return messageIn(LeaseKeepAliveResponse, result);
    } catch (cause) {
      throw consoleErrorOf(etcdErrorOf(cause));
    }
    throw new Error('the member ended the renewal without a response');
  }

  async next(ttlSeconds: number): Promise<LeaseKeepAliveResponse> {
    await sleep(Math.min(ttlSeconds / 3, 3600) * 1000);
    return this.first();
  }

  [Symbol.dispose](): void {}
}
