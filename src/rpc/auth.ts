/**
 * `etcdserverpb.Auth`: manages users, roles and permissions. Logins are in `login.ts`.
 *
 * Reads are served from this member's store after a read index. Changes are proposed, and checked again when they are
 * applied. A new password is hashed before it is proposed, so the log never contains a password.
 */

import { type DescMessage, type MessageShape, toBinary } from '@bufbuild/protobuf';
import { base64Encode } from '@bufbuild/protobuf/wire';
import { type RequestField, requestField } from '../apply/request-field.js';
import type { Caller } from '../auth/caller.js';
import type { AuthError } from '../auth/guard.js';
import { normalizeHash } from '../auth/logged-hash.js';
import type { Passwords } from '../auth/passwords.js';
import type { AuthStore } from '../auth/store.js';
import { noBytes, text, utf8 } from '../base/bytes.js';
import * as pb from '../gen/etcdserverpb/rpc_pb.js';
import { type Admission, reasons } from '../member/proposals/admission.js';
import type { Method } from '../wire/grpc/service.js';
import { validateName, validatePermissionGrant, validateRoleGrant } from './auth-limits.js';
import { generatedHeader, type Reply, unguardedMethod } from './generated-method.js';
import type { Responder } from './responder.js';

/** Longer passwords cannot be hashed. Source: bcrypt. */
const passwordBytesMax = 72;

export interface AuthDeps {
  readonly responder: Responder;
  readonly store: AuthStore;
  readonly passwords: Passwords;
  readonly admission: Admission;
  /** The limit for the permissions of one role, or the roles of one user. */
  readonly grantedBytesMax: number;
  /** Whether some other member is not known to run Quorate. */
  mayHaveEtcd(): boolean;
}

const { userAdd, userGrantRole, roleAdd, roleGrantPermission } = requestField;
const growingFields: ReadonlySet<RequestField> = new Set([userAdd, userGrantRole, roleAdd, roleGrantPermission]);

export function authMethods(deps: AuthDeps): [string, Method][] {
  const service = new AuthService(deps);
  const change = service.changeMethod.bind(service);
  const { grantedBytesMax } = deps;
  const methods = {
    AuthEnable: change(requestField.authEnable, pb.AuthEnableRequestSchema),
    AuthDisable: change(requestField.authDisable, pb.AuthDisableRequestSchema),
    AuthStatus: service.status(),
    UserAdd: service.userAdd(),
    UserGet: service.userGet(),
    UserList: service.userList(),
    UserDelete: change(requestField.userDelete, pb.AuthUserDeleteRequestSchema),
    UserChangePassword: service.userChangePassword(),
    UserGrantRole: change(requestField.userGrantRole, pb.AuthUserGrantRoleRequestSchema, (request) =>
      validateRoleGrant(deps.store, request, grantedBytesMax),
    ),
    UserRevokeRole: change(requestField.userRevokeRole, pb.AuthUserRevokeRoleRequestSchema),
    RoleAdd: change(requestField.roleAdd, pb.AuthRoleAddRequestSchema, validateName),
    RoleGet: service.roleGet(),
    RoleList: service.roleList(),
    RoleDelete: change(requestField.roleDelete, pb.AuthRoleDeleteRequestSchema),
    RoleGrantPermission: change(requestField.roleGrantPermission, pb.AuthRoleGrantPermissionRequestSchema, (request) =>
      validatePermissionGrant(deps.store, request, grantedBytesMax),
    ),
    RoleRevokePermission: change(requestField.roleRevokePermission, pb.AuthRoleRevokePermissionRequestSchema),
  };
  return Object.entries(methods).map(([name, method]) => [`/etcdserverpb.Auth/${name}`, method]);
}

class AuthService {
  readonly #responder: Responder;
  readonly #store: AuthStore;
  readonly #deps: AuthDeps;

  constructor(deps: AuthDeps) {
    this.#deps = deps;
    this.#responder = deps.responder;
    this.#store = deps.store;
  }

  /** Builds a root-only method that proposes a change. All such responses are only a header, so they share a schema. */
  changeMethod<Request extends DescMessage>(
    field: RequestField,
    request: Request,
    validate?: (message: MessageShape<Request>) => AuthError,
  ): Method {
    return unguardedMethod(this.#responder, request, pb.AuthEnableResponseSchema, (message, reply) =>
      this.#whenRoot(reply, () => {
        const error = validate?.(message);
        if (error === undefined) this.#propose(field, [request, message], reply);
        else reply.reject(error);
      }),
    );
  }

  status(): Method {
    return this.#readMethod(
      pb.AuthStatusRequestSchema,
      pb.AuthStatusResponseSchema,
      () => undefined,
      (_, reply) => {
        const { isEnabled: enabled, revision } = this.#store;
        reply.send({ header: this.#header(), enabled, authRevision: BigInt(revision) });
      },
    );
  }

  userGet(): Method {
    return this.#readMethod(
      pb.AuthUserGetRequestSchema,
      pb.AuthUserGetResponseSchema,
      ({ name }, caller) => (caller.username === name ? undefined : this.#responder.guard.checkRoot(caller)),
      ({ name }, reply) => {
        const user = this.#store.user(name);
        if (user === undefined) reply.reject('userNotFound');
        else reply.send({ header: this.#header(), roles: user.roles });
      },
    );
  }

  userList(): Method {
    return this.#readMethod(
      pb.AuthUserListRequestSchema,
      pb.AuthUserListResponseSchema,
      (_, caller) => this.#responder.guard.checkRoot(caller),
      (_, reply) => reply.send({ header: this.#header(), users: [...this.#store.users] }),
    );
  }

  roleGet(): Method {
    return this.#readMethod(
      pb.AuthRoleGetRequestSchema,
      pb.AuthRoleGetResponseSchema,
      ({ role }, caller) => {
        const isOwn = this.#store.user(caller.username)?.roles.includes(role) === true;
        return isOwn ? undefined : this.#responder.guard.checkRoot(caller);
      },
      ({ role }, reply) => {
        const perm = this.#store.permissionsOf(role);
        if (perm === undefined) reply.reject('roleNotFound');
        else reply.send({ header: this.#header(), perm: [...perm] });
      },
    );
  }

  roleList(): Method {
    return this.#readMethod(
      pb.AuthRoleListRequestSchema,
      pb.AuthRoleListResponseSchema,
      (_, caller) => this.#responder.guard.checkRoot(caller),
      (_, reply) => reply.send({ header: this.#header(), roles: [...this.#store.roles] }),
    );
  }

  userAdd(): Method {
    return unguardedMethod(
      this.#responder,
      pb.AuthUserAddRequestSchema,
      pb.AuthUserAddResponseSchema,
      (request, reply) => {
        const proposeWith = (hashedPassword: string) => {
          const added = { ...request, hashedPassword, password: '' };
          this.#propose(userAdd, [pb.AuthUserAddRequestSchema, added], reply);
        };
        const error = validateName(request);
        if (error !== undefined) reply.reject(error);
        else if (request.options?.noPassword === true) this.#whenRoot(reply, () => proposeWith(''));
        else this.#whenHashed(reply, request, proposeWith);
      },
    );
  }

  userChangePassword(): Method {
    const { userChangePassword } = requestField;
    return unguardedMethod(
      this.#responder,
      pb.AuthUserChangePasswordRequestSchema,
      pb.AuthUserChangePasswordResponseSchema,
      (request, reply) => {
        const proposeWith = (hashedPassword: string) => {
          const changed = { ...request, hashedPassword, password: '' };
          this.#propose(userChangePassword, [pb.AuthUserChangePasswordRequestSchema, changed], reply);
        };
        // As in etcd, an empty password leaves the hash as the client sent it. Usually it is empty, and nobody can log in.
        if (request.password === '') this.#whenRoot(reply, () => proposeWith(normalizeHash(request.hashedPassword)));
        else this.#whenHashed(reply, request, proposeWith);
      },
    );
  }

  /**
   * Runs `then` with the hash of a password, in base64, if the caller has the role root. The hash shows every member
   * whether the password is unchanged, in which case the user's watches stay open.
   */
  #whenHashed<Response extends DescMessage>(
    reply: Reply<Response>,
    { name, password }: { readonly name: string; readonly password: string },
    then: (hash: string) => void,
  ): void {
    if (utf8(password).length > passwordBytesMax) return reply.reject('passwordTooLong');
    // Authorize again after hashing, which may take seconds. Apply checks only the role, not the token.
    const hashed = (hash: string | undefined) =>
      hash === undefined
        ? reply.reject('tooManyRequests')
        : this.#whenRoot(reply, () => then(base64Encode(utf8(hash))));
    const oldHash = () => text(this.#store.user(name)?.password ?? noBytes);
    this.#whenRoot(reply, () => this.#deps.passwords.hash(reply.call, password, hashed, oldHash()));
  }

  /**
   * Runs `then` if the caller has the role root. Applying the request checks this again. The check here keeps
   * unauthorized clients from filling the log and from having passwords hashed.
   */
  #whenRoot<Response extends DescMessage>(reply: Reply<Response>, then: (caller: Caller) => void): void {
    const authorize = () => {
      const caller = reply.requireCaller('root');
      if (caller !== undefined) then(caller);
    };
    // The role may have been granted by an entry that this member has yet to apply.
    if (this.#responder.guard.allowsAll) authorize();
    else reply.afterReadIndex(authorize);
  }

  #readMethod<Request extends DescMessage, Response extends DescMessage>(
    request: Request,
    response: Response,
    authorize: (message: MessageShape<Request>, caller: Caller) => AuthError,
    respond: (message: MessageShape<Request>, reply: Reply<Response>) => void,
  ): Method {
    return unguardedMethod(this.#responder, request, response, (message, reply) => {
      reply.afterReadIndex(() => {
        const caller = reply.requireCaller('token');
        if (caller === undefined) return;
        const error = this.#responder.guard.allowsAll ? undefined : authorize(message, caller);
        if (error === undefined) respond(message, reply);
        else reply.reject(error);
      });
    });
  }

  #propose<Request extends DescMessage, Response extends DescMessage>(
    field: RequestField,
    [schema, request]: readonly [Request, MessageShape<Request>],
    reply: Reply<Response>,
  ): void {
    // Reject lookalike names in a mixed cluster, because etcd members would reject the entry and Quorate would not.
    const lookalikes = Object.entries(request).filter(
      ([, name]) => typeof name === 'string' && this.#store.matchesOnlyDisplayName(name),
    );
    if (lookalikes.length > 0 && this.#deps.mayHaveEtcd())
      return reply.reject(field >= roleAdd || lookalikes[0]?.[0] === 'role' ? 'roleNotFound' : 'userNotFound');
    const bytes = toBinary(schema, request);
    // A large password change counts as growth, because a client may send a hash of any length.
    const grows = growingFields.has(field) || (field === requestField.userChangePassword && bytes.length > 1024);
    const reason = this.#deps.admission.admit('auth', grows ? bytes.length : 0, reply.call.usage);
    if (reason !== undefined) return reply.reject(reasons[reason]);
    reply.propose(field, bytes, ({ revision }) => this.#responder.replyHeader(reply.call, revision));
  }

  #header() {
    return generatedHeader(this.#responder);
  }
}
