/** The browser's replacement for `src/cli/ctl/lease/keep-alive.ts`: each renewal is a request, not part of a stream. */
import { exitCode, Failure } from '../../src/cli/ctl/failure';
import { LeaseKeepAliveResponse } from '../../src/gen/api';
import { resultsIn, send } from '../api/api';
import { type Json, messageIn } from '../api/gateway-json';
import { running, setTimeout as sleep } from './node-shims';

export class KeepAlive implements Disposable {
  readonly #id: bigint;

  constructor(_channel: unknown, id: bigint) {
    this.#id = id;
  }

  async first(): Promise<LeaseKeepAliveResponse> {
    const response = await send('v3/lease/keepalive', { ID: String(this.#id) }, running.stopped);
    for await (const result of resultsIn<Json>(response)) return messageIn(LeaseKeepAliveResponse, result);
    throw new Error('the member ended the renewal without a response');
  }

  async next(ttlSeconds: number): Promise<LeaseKeepAliveResponse> {
    await sleep(Math.min(ttlSeconds / 3, 3600) * 1000).catch(() => {
      // The console reports that the user has stopped the command.
      throw new Failure('', exitCode.error);
    });
    return this.first();
  }

  [Symbol.dispose](): void {}
}
