/**
 * The browser's replacement for `src/cli/ctl/connect.ts`: the commands call this member through its JSON gateway, as
 * the user who is logged in.
 */
import type { Init, Method } from '../../src/base/message-table';
import type { Caller, CallOptions, Stream, StreamEvents } from '../../src/client/caller';
import { clientClosed, EtcdError } from '../../src/client/errors';
import { watchService } from '../../src/gen/api';
import { startup } from '../api/api';
import { callGateway } from '../api/gateway-call';
import { deadlineIn, running } from './interruption';
import { openPastWatch } from './past-watch';
import { needsShell, Rejection } from './rejections';

/** The console can reach only the member that serves the dashboard. */
export const ownEndpoint = location.host;

export const readOnlyText = 'the dashboard is read-only: the member was started without --ui=on';

/** Separates the reasons for which the page has sent no request from the cluster's errors. */
export function consoleErrorOf(cause: unknown): unknown {
  const isUnsent = cause instanceof EtcdError && (cause.text === readOnlyText || startup.value !== undefined);
  return isUnsent ? new Rejection(cause.text) : cause;
}

class GatewayCaller implements Caller {
  readonly endpoints = [ownEndpoint];
  readonly #closing = new AbortController();

  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    { signal, timeoutMs = 0 }: CallOptions = {},
  ): Promise<Response> {
    const canceled = this.#canceled(signal);
    try {
      return await callGateway(method, request, AbortSignal.any([canceled, deadlineIn(timeoutMs)]));
    } catch (cause) {
      canceled.throwIfAborted();
      throw consoleErrorOf(cause);
    }
  }

  open<Request, Response>(method: Method<Request, Response>, events: StreamEvents<Response>): Stream<Request> {
    if (method.path !== watchService.watch.path) throw needsShell(running.name, 'grpc');
    return openPastWatch(method, events, this.#canceled());
  }

  /** The page has logged in already. */
  async logIn(): Promise<void> {}

  close(): void {
    this.#closing.abort(clientClosed());
  }

  #canceled(signal?: AbortSignal): AbortSignal {
    return AbortSignal.any([running.stopped, this.#closing.signal, ...(signal ? [signal] : [])]);
  }
}

export const openChannel = async (): Promise<Caller> => new GatewayCaller();

/** Returns no credentials, because the dashboard keeps only a token. */
export const identityOf = () => Promise.resolve({});

export const contextSettings = (): ReadonlyMap<string, string> => new Map();

/** The console rejects `--discovery-srv`, and endpoints other than its own. */
export const usesDiscovery = (): boolean => false;
export const endpointsOf = () => Promise.resolve([ownEndpoint]);
