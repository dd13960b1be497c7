/**
 * The watch stream with which `history` and `undo` read past events. A browser cannot add to a request that it has
 * sent, so the stream has a single watch, and uses the path at which the member repeats the progress request by itself.
 */
import type { Init, Method } from '../../src/base/message-table';
import type { Stream, StreamEvents } from '../../src/client/caller';
import { clientClosed } from '../../src/client/errors';
import { resultsIn, send } from '../api/api';
import { etcdErrorOf } from '../api/gateway-call';
import { type Json, jsonOf, messageIn } from '../api/gateway-json';
import { running } from './interruption';
import { needsShell } from './rejections';

export function openPastWatch<Request, Response>(
  method: Method<Request, Response>,
  events: StreamEvents<Response>,
  canceled: AbortSignal,
): Stream<Request> {
  const closing = new AbortController();
  const signal = AbortSignal.any([canceled, closing.signal]);
  let paused: PromiseWithResolvers<void> | undefined;
  let isCreated = false;

  async function receive(request: Json): Promise<void> {
    for await (const result of resultsIn<Json>(await send('v3/history/watch', request, signal))) {
      events.message(messageIn(method.response, result));
      await paused?.promise;
    }
  }

  function resume(): void {
    paused?.resolve();
    paused = undefined;
  }

  return {
    send(request: Init<Request>) {
      const json = jsonOf(method.request, request);
      if (json.cancelRequest !== undefined) return closing.abort();
      if (json.createRequest === undefined) return;
      if (isCreated) throw needsShell(running.name, 'grpc');
      isCreated = true;
      receive(json).then(
        () => events.ended(undefined),
        (cause: unknown) => events.ended(signal.aborted ? clientClosed() : etcdErrorOf(cause)),
      );
    },
    // The request is complete as soon as it is sent.
    halfClose() {},
    cancel() {
      closing.abort();
      resume();
    },
    pause() {
      paused ??= Promise.withResolvers();
    },
    resume,
  };
}
