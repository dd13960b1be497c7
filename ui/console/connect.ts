/**
 * The browser's replacement for `src/cli/ctl/connect.ts`: the commands call this member through its JSON gateway, as
 * the user who is logged in.
 */
import type { Init, Method } from '../../src/base/message-table';
import { badArguments } from '../../src/cli/ctl/failure';
import type { Session } from '../../src/cli/ctl/session';
import type { Caller } from '../../src/client/caller';
import { callGateway, notInBrowser } from '../api/gateway-call';
import { running } from './node-shims';

/** The console can reach only the member that serves the dashboard. */
export const ownEndpoint = location.host;

class GatewayCaller implements Caller {
  readonly endpoints = [ownEndpoint];

  call<Request, Response>(method: Method<Request, Response>, request: Init<Request>): Promise<Response> {
    return callGateway(method, request, running.stopped).catch((cause) => {
      running.stopped.throwIfAborted();
      throw cause;
    });
  }

  open(): never {
    throw notInBrowser();
  }

  /** The page has logged in already. */
  async logIn(): Promise<void> {}

  close(): void {}
}

const identityFlags = ['user', 'password', 'auth-jwt-token', 'cert', 'key', 'context'];

/** Opens the channel. Rejects a command whose flags name another cluster or user. */
export async function openChannel(session: Session): Promise<Caller> {
  const isOwn = session.text('endpoints').replace(/^https?:\/\/|\/$/g, '') === ownEndpoint;
  if (!isOwn || session.isOn('cluster') || session.isGiven('discovery-srv'))
    throw badArguments(`the console can only connect to ${ownEndpoint}`);
  const identity = identityFlags.find((flag) => session.isGiven(flag));
  if (identity !== undefined)
    throw badArguments(`--${identity} cannot be used: commands run as the user who is logged in`);
  return new GatewayCaller();
}

/** Returns no credentials, because the dashboard keeps only a token. */
export const identityOf = () => Promise.resolve({});

export const contextSettings = (): ReadonlyMap<string, string> => new Map();

/** The browser cannot query DNS. `openChannel` rejects `--discovery-srv`. */
export const usesDiscovery = (): boolean => false;
export const endpointsOf = () => Promise.resolve([ownEndpoint]);
