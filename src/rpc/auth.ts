/**
 * `etcdserverpb.Auth`: manages users, roles and permissions. Logins are in `login.ts`.
 *
 * Reads are answered from this member's store after a read index. Changes are proposed, and checked again when they are
 * applied. A new password is hashed before it is proposed, so the log never contains a password.
 */

import { type DescMessage, type MessageShape, toBinary } from '@bufbuild/protobuf';
import { base64Encode } from '@bufbuild/protobuf/wire';
import { type RequestField, requestField } from '../apply/request-field.js';
import type { Caller } from '../auth/caller.js';
import type { Refusal } from '../auth/guard.js';
import { proposableHash } from '../auth/logged-hash.js';
import type { Passwords } from '../auth/passwords.js';
import type { AuthStore } from '../auth/store.js';
import { noBytes, text, utf8 } from '../base/bytes.js';
import * as pb from '../gen/etcdserverpb/rpc_pb.js';
import { type Admission, reasons } from '../member/proposals/admission.js';
import type { Method } from '../wire/grpc/service.js';
import type { Answers } from './answers.js';
import { nameRefusal, permissionGrantRefusal, roleGrantRefusal } from './auth-limits.js';
import { generatedHeader, type Reply, unguardedMethod } from './generated-method.js';

/** Longer passwords cannot be hashed. Source: bcrypt. */
const passwordBytesMax = 72;

export interface AuthParts {
  readonly answers: Answers;
  readonly store: AuthStore;
  readonly passwords: Passwords;
  readonly admission: Admission;
  /** The limit for the permissions of one role, or the roles of one user. */
  readonly grantedBytes: number;
  /** Whether some other member is not known to run Quorate. */
  mayHaveEtcd(): boolean;
}

const { userAdd, userGrantRole, roleAdd, roleGrantPermission } = requestField;
const growingFields: ReadonlySet<RequestField> = new Set([userAdd, userGrantRole, roleAdd, roleGrantPermission]);

export function authMethods(parts: AuthParts): [string, Method][] {
  const service = new AuthService(parts);
  const change = service.changeMethod.bind(service);
  const { grantedBytes } = parts;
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
      roleGrantRefusal(parts.store, request, grantedBytes),
    ),
    UserRevokeRole: change(requestField.userRevokeRole, pb.AuthUserRevokeRoleRequestSchema),
    RoleAdd: change(requestField.roleAdd, pb.AuthRoleAddRequestSchema, nameRefusal),
    RoleGet: service.roleGet(),
    RoleList: service.roleList(),
    RoleDelete: change(requestField.roleDelete, pb.AuthRoleDeleteRequestSchema),
    RoleGrantPermission: change(requestField.roleGrantPermission, pb.AuthRoleGrantPermissionRequestSchema, (request) =>
      permissionGrantRefusal(parts.store, request, grantedBytes),
    ),
    RoleRevokePermission: change(requestField.roleRevokePermission, pb.AuthRoleRevokePermissionRequestSchema),
  };
  return Object.entries(methods).map(([name, method]) => [`/etcdserverpb.Auth/${name}`, method]);
}

class AuthService {
  readonly #answers: Answers;
  readonly #store: AuthStore;
  readonly #parts: AuthParts;

  constructor(parts: AuthParts) {
    this.#parts = parts;
    this.#answers = parts.answers;
    this.#store = parts.store;
  }

  /** The response to any change is only a header, so one schema serves for all. */
  changeMethod<Request extends DescMessage>(
    field: RequestField,
    request: Request,
    limitRefusal?: (message: MessageShape<Request>) => Refusal,
  ): Method {
    return unguardedMethod(this.#answers, request, pb.AuthEnableResponseSchema, (message, reply) =>
      this.#whenRoot(reply, () => {
        const refusal = limitRefusal?.(message);
        if (refusal === undefined) this.#propose(field, [request, message], reply);
        else reply.refuse(refusal);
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
        reply.answer({ header: this.#header(), enabled, authRevision: BigInt(revision) });
      },
    );
  }

  userGet(): Method {
    return this.#readMethod(
      pb.AuthUserGetRequestSchema,
      pb.AuthUserGetResponseSchema,
      ({ name }, caller) => (caller.username === name ? undefined : this.#answers.guard.root(caller)),
      ({ name }, reply) => {
        const user = this.#store.user(name);
        if (user === undefined) reply.refuse('userNotFound');
        else reply.answer({ header: this.#header(), roles: user.roles });
      },
    );
  }

  userList(): Method {
    return this.#readMethod(
      pb.AuthUserListRequestSchema,
      pb.AuthUserListResponseSchema,
      (_, caller) => this.#answers.guard.root(caller),
      (_, reply) => reply.answer({ header: this.#header(), users: [...this.#store.users] }),
    );
  }

  roleGet(): Method {
    return this.#readMethod(
      pb.AuthRoleGetRequestSchema,
      pb.AuthRoleGetResponseSchema,
      ({ role }, caller) => {
        const isOwn = this.#store.user(caller.username)?.roles.includes(role) === true;
        return isOwn ? undefined : this.#answers.guard.root(caller);
      },
      ({ role }, reply) => {
        const perm = this.#store.permissionsOf(role);
        if (perm === undefined) reply.refuse('roleNotFound');
        else reply.answer({ header: this.#header(), perm: [...perm] });
      },
    );
  }

  roleList(): Method {
    return this.#readMethod(
      pb.AuthRoleListRequestSchema,
      pb.AuthRoleListResponseSchema,
      (_, caller) => this.#answers.guard.root(caller),
      (_, reply) => reply.answer({ header: this.#header(), roles: [...this.#store.roles] }),
    );
  }

  userAdd(): Method {
    return unguardedMethod(
      this.#answers,
      pb.AuthUserAddRequestSchema,
      pb.AuthUserAddResponseSchema,
      (request, reply) => {
        const proposeWith = (hashedPassword: string) => {
          const added = { ...request, hashedPassword, password: '' };
          this.#propose(userAdd, [pb.AuthUserAddRequestSchema, added], reply);
        };
        const refusal = nameRefusal(request);
        if (refusal !== undefined) reply.refuse(refusal);
        else if (request.options?.noPassword === true) this.#whenRoot(reply, () => proposeWith(''));
        else this.#whenHashed(reply, request, proposeWith);
      },
    );
  }

  userChangePassword(): Method {
    const { userChangePassword } = requestField;
    return unguardedMethod(
      this.#answers,
      pb.AuthUserChangePasswordRequestSchema,
      pb.AuthUserChangePasswordResponseSchema,
      (request, reply) => {
        const proposeWith = (hashedPassword: string) => {
          const changed = { ...request, hashedPassword, password: '' };
          this.#propose(userChangePassword, [pb.AuthUserChangePasswordRequestSchema, changed], reply);
        };
        // As in etcd, an empty password leaves the hash as the client sent it. Usually it is empty, and nobody can log in.
        if (request.password === '') this.#whenRoot(reply, () => proposeWith(proposableHash(request.hashedPassword)));
        else this.#whenHashed(reply, request, proposeWith);
      },
    );
  }

  /**
   * Runs `then` with the hash of a password, in base64, if the caller has the role root. The hash shows whether the
   * password is unchanged, so that every member can tell that the user's watches need not end.
   */
  #whenHashed<Response extends DescMessage>(
    reply: Reply<Response>,
    { name, password }: { readonly name: string; readonly password: string },
    then: (hash: string) => void,
  ): void {
    if (utf8(password).length > passwordBytesMax) return reply.refuse('passwordTooLong');
    // The call may wait for seconds, and applying it checks only the role, not the token.
    const hashed = (hash: string | undefined) =>
      hash === undefined
        ? reply.refuse('tooManyRequests')
        : this.#whenRoot(reply, () => then(base64Encode(utf8(hash))));
    const present = () => text(this.#store.user(name)?.password ?? noBytes);
    this.#whenRoot(reply, () => this.#parts.passwords.hash(reply.call, password, hashed, present()));
  }

  /**
   * Runs `then` if the caller has the role root. Applying the request checks this again. The check here keeps strangers
   * from filling the log and from having passwords hashed.
   */
  #whenRoot<Response extends DescMessage>(reply: Reply<Response>, then: (caller: Caller) => void): void {
    const authorize = () => {
      const caller = reply.admitted('root');
      if (caller !== undefined) then(caller);
    };
    // The role may have been granted by an entry that this member has yet to apply.
    if (this.#answers.guard.isOpen) authorize();
    else reply.whenCurrent(authorize);
  }

  #readMethod<Request extends DescMessage, Response extends DescMessage>(
    request: Request,
    response: Response,
    refusal: (message: MessageShape<Request>, caller: Caller) => Refusal,
    answer: (message: MessageShape<Request>, reply: Reply<Response>) => void,
  ): Method {
    return unguardedMethod(this.#answers, request, response, (message, reply) => {
      reply.whenCurrent(() => {
        const caller = reply.admitted('token');
        if (caller === undefined) return;
        const refused = this.#answers.guard.isOpen ? undefined : refusal(message, caller);
        if (refused === undefined) answer(message, reply);
        else reply.refuse(refused);
      });
    });
  }

  #propose<Request extends DescMessage, Response extends DescMessage>(
    field: RequestField,
    [schema, request]: readonly [Request, MessageShape<Request>],
    reply: Reply<Response>,
  ): void {
    // Members of etcd would refuse the entry, and this one would apply it.
    const names = Object.entries(request).filter(
      ([, name]) => typeof name === 'string' && this.#store.isLookalike(name),
    );
    if (names.length > 0 && this.#parts.mayHaveEtcd())
      return reply.refuse(field >= roleAdd || names[0]?.[0] === 'role' ? 'roleNotFound' : 'userNotFound');
    const bytes = toBinary(schema, request);
    // A client may send a hash of any length.
    const grows = growingFields.has(field) || (field === requestField.userChangePassword && bytes.length > 1024);
    const reason = this.#parts.admission.admit('auth', grows ? bytes.length : 0, reply.call.usage);
    if (reason !== undefined) return reply.refuse(reasons[reason]);
    reply.propose(field, bytes, ({ revision }) => this.#answers.headerOnly(reply.call, revision));
  }

  #header() {
    return generatedHeader(this.#answers);
  }
}
