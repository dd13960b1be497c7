/** An HTTP client for the `/quorate/` endpoints, authenticated with the command's credentials. */
import { parseJson } from '../../base/text/json.js';
import { visibleText } from '../../base/text/visible-text.js';
import { EtcdError } from '../../client/errors.js';
import { authService } from '../../gen/api.js';
import { dashboardHeader } from '../../http/dashboard-requests.js';
import { endpointsOf } from './connect.js';
import { exitCode, Failure, goErrorText } from './failure.js';
import { requestAt } from './metrics.js';
import type { Session } from './session.js';

/** The first endpoint that was tried does not have the route. */
export class RouteMissing extends Failure {}

/** The member has understood the request, and the message is its reason for rejecting it. */
export class RequestRejected extends Failure {}

export class QuorateApi {
  readonly #session: Session;
  /** Names the requested information in error messages. */
  readonly #subject: string;
  #token = '';
  /** The endpoints to try first. After a success, this is the one that responded. */
  #endpoints: readonly string[];

  /** `preferred` endpoints are tried before those on the command line, which may be etcd members without this API. */
  constructor(session: Session, subject: string, preferred: readonly string[] = []) {
    this.#session = session;
    this.#subject = subject;
    this.#endpoints = preferred;
  }

  async fetch(method: string, path: string, timeoutMs = this.#session.durationMs('command-timeout')): Promise<unknown> {
    let [reason, isDenied] = ['', false];
    let firstStatus: number | undefined;
    // Without a token, the request would run as the certificate's user, or leave a rejection in the audit log.
    if (this.#token === '' && (method !== 'GET' || this.#session.text('cert') !== '')) await this.#logIn();
    for (const endpoint of new Set([...this.#endpoints, ...(await endpointsOf(this.#session))])) {
      const send = () =>
        requestAt(this.#session, endpoint, {
          method,
          path,
          timeoutMs,
          // The member accepts certificate authentication here only if `dashboardHeader` is present.
          headers: { [dashboardHeader]: 'quoratectl', ...(this.#token !== '' && { Authorization: this.#token }) },
        }).catch((cause: unknown) => ({ status: 0, body: goErrorText(cause) }));
      let reply = await send();
      if ([401, 403].includes(reply.status) && (await this.#logIn())) reply = await send();
      firstStatus ??= reply.status;
      if (reply.status === 200) {
        this.#endpoints = [endpoint];
        return parseJson(reply.body);
      }
      if (reply.status === 422) throw new RequestRejected(visibleText(reply.body.trim()), exitCode.badArguments);
      // Keep a permission error, which says more than the failure of a later endpoint.
      if (isDenied) continue;
      // The request was meant for another member, whose failure is the reason.
      if (reply.status === 409 && reason !== '') continue;
      isDenied = reply.status === 403;
      reason = `${endpoint}: ${reply.status === 404 ? 'the endpoint is etcd or a proxy' : reply.body.trim().slice(0, 400)}`;
    }
    const text = visibleText(`cannot fetch ${this.#subject} from ${reason}`);
    // A port that serves only gRPC responds in HTTP/2, or closes the connection.
    const hint = /socket hang up$|Parse Error/.test(reason)
      ? '\nHint: if members have --listen-client-http-urls, add those URLs to --endpoints.'
      : '';
    throw new (firstStatus === 404 ? RouteMissing : Failure)(text + hint, exitCode.error);
  }

  async #logIn(): Promise<boolean> {
    const { user: name, password, authToken = '' } = await this.#session.identity();
    try {
      this.#token =
        name && password ? (await this.#session.call(authService.authenticate, { name, password })).token : authToken;
    } catch (cause) {
      if (!(cause instanceof EtcdError && cause.is('authNotEnabled'))) throw cause;
    }
    return this.#token !== '';
  }
}
