/** Authenticates and authorizes requests under `/quorate/`. */
import { base64Encode } from '@bufbuild/protobuf/wire';
import { Caller } from '../../auth/caller.js';
import type { Guard } from '../../auth/guard.js';
import type { KeyRange } from '../../auth/key-range.js';
import type { LocalLogins } from '../../auth/local-logins.js';
import { backgroundContext } from '../../member/ports/member-api.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import type { AccessRules } from '../access.js';
import { trustedCommonName } from '../dashboard-requests.js';
import { forwardedUserHeaders } from '../forwarded-user.js';
import { errorResponse, type Handler, type HttpRequest, type Respond } from '../message.js';
import { credentialsOf } from '../root-access.js';
import { onlyGet } from '../router.js';
import { checkOrigin } from './origin-check.js';
import type { ViewDeps } from './view-deps.js';
import type { Access, Setting } from './views.js';

interface AuthorizedCaller {
  readonly caller: Caller;
  readonly login: Access['login'];
  readonly readable: readonly KeyRange[];
}

type UserHandler = (request: HttpRequest, respond: Respond, authorized: AuthorizedCaller) => void;
/** Returns the key ranges that a caller may read, or an error if access is denied. */
type Authorize = (caller: Caller) => readonly KeyRange[] | ErrorName;
/** The port that a request arrived on. Peers forward the user's token or name, because their certificates identify no user. */
type Port = 'peers' | { readonly rules: AccessRules; readonly localLogins: LocalLogins };

const peerRules: AccessRules = { cors: [], hostWhitelist: [] };

/** Wraps a handler so that it requires a user when authentication is enabled. */
export function requireUser(
  { guard, member, members }: Pick<ViewDeps, 'guard' | 'member' | 'members'>,
  port: Port,
  authorize: Authorize,
) {
  const { rules = peerRules, localLogins = undefined } = port === 'peers' ? {} : port;
  return (handle: UserHandler, onlyMethod = onlyGet): Handler =>
    onlyMethod((request, respond) => {
      const clientUrls = members.list().flatMap((each) => (port === 'peers' ? each.peerUrls : each.clientUrls));
      const originError = checkOrigin(request, { rules, hasUsers: !guard.allowsAll, clientUrls });
      if (originError !== undefined) return respond(errorResponse(403, originError));
      const token = request.headers.authorization;
      const commonName = port === 'peers' ? undefined : trustedCommonName(request);
      const credentials = credentialsOf({ ...request, commonName });
      const serve = () => {
        const local = localLogins?.callerOf({ ...credentials, path: request.path, metadata: () => token });
        const { forwardedUser } = request;
        const forwarded =
          forwardedUser === undefined
            ? undefined
            : new Caller(credentials.peer, forwardedUser, guard.revision, 'certificate');
        const caller = local ?? forwarded ?? guard.identify(credentials);
        if (typeof caller === 'string') return respond(authError(caller));
        const readable = authorize(caller);
        if (typeof readable === 'string') return respond(authError(readable));
        const { allowsAll, revision } = guard;
        const login = allowsAll
          ? 'none'
          : local !== undefined
            ? 'local'
            : token === undefined
              ? 'certificate'
              : 'token';
        // A search spans many turns, so it restarts if permissions change meanwhile.
        const isCurrent = () => guard.allowsAll || (!allowsAll && guard.revision === revision);
        handle(request, (response) => (isCurrent() ? respond(response) : serve()), { caller, login, readable });
      };
      // This member may not have applied the user's login yet.
      if (guard.loginIndex(credentials) <= member.applied) serve();
      else
        member.readIndex({
          context: backgroundContext,
          confirmed: serve,
          failed: (error) => respond(errorResponse(503, errors[error].text)),
        });
    });
}

/** The headers with which another member's peer port serves the same user. */
export function headersOnBehalfOf(
  { headers }: HttpRequest,
  { caller, login }: AuthorizedCaller,
): Record<string, string> {
  if (login === 'certificate') return forwardedUserHeaders(caller.username);
  return headers.authorization === undefined ? {} : { Authorization: headers.authorization };
}

const authError = (error: ErrorName) => errorResponse(error === 'permissionDenied' ? 403 : 401, errors[error].text);

/** Describes the caller's access, so that the dashboard can choose its buttons and the flags of displayed commands. */
export function accessOf(
  { guard, settings }: { readonly guard: Guard; readonly settings: readonly Setting[] },
  { secure, commonName }: HttpRequest,
  { caller, login, readable }: AuthorizedCaller,
): Access {
  const isSet = (flag: string) => !/^(""|\[\]|)$/.test(settings.find((each) => each.flag === flag)?.value ?? '');
  return {
    user: guard.allowsAll ? '' : caller.username,
    isRoot: guard.checkRoot(caller) === undefined,
    login,
    readable: readable.map(({ start, end }) => ({ start: base64Encode(start), end: end ? base64Encode(end) : null })),
    needsCertificate: secure && (commonName !== undefined || isSet('trusted-ca-file')),
    servesGrpc: !isSet('listen-client-http-urls'),
  };
}
