/**
 * `etcdserverpb.Auth/Authenticate`: issues a token for a name and a password.
 *
 *     read index -> check the password -> propose the name -> applied on every member -> token
 *
 * If the user's password has changed in the meantime, it is checked again.
 * While only the v2 API has users, its root may log in: see `v2/root-access.ts`.
 * A local login needs neither the read index nor the log: see `auth/local-logins.ts`.
 */

import { create, toBinary } from '@bufbuild/protobuf';
import type { Outcome } from '../apply/outcome.js';
import { requestField } from '../apply/request-field.js';
import { type LocalLogins, localLoginPath } from '../auth/local-logins.js';
import type { Passwords } from '../auth/passwords.js';
import type { AuthStore } from '../auth/store.js';
import type { Tokens } from '../auth/tokens.js';
import { text } from '../base/bytes.js';
import { noMember } from '../base/ids.js';
import type { Logger } from '../base/logger.js';
import { InternalAuthenticateRequestSchema } from '../gen/etcdserverpb/raft_internal_pb.js';
import { AuthenticateRequestSchema, AuthenticateResponseSchema } from '../gen/etcdserverpb/rpc_pb.js';
import type { V2RootAccess } from '../v2/root-access.js';
import { type ErrorName, errors } from '../wire/errors.js';
import type { Method } from '../wire/grpc/service.js';
import { generatedHeader, type Reply, unguardedMethod } from './generated-method.js';
import type { Responder } from './responder.js';

/** User names are truncated to this length in logs, because unauthenticated clients can send huge ones. */
const loggedNameMax = 200;

export interface LoginDeps {
  readonly responder: Responder;
  readonly store: AuthStore;
  readonly tokens: Tokens;
  readonly localLogins: LocalLogins;
  readonly v2Root: V2RootAccess;
  readonly passwords: Passwords;
  readonly log: Logger;
  /** Whether some other member is not known to run Quorate. */
  mayHaveEtcd(): boolean;
}

export function loginMethods(deps: LoginDeps): [string, Method][] {
  const { responder } = deps;
  const method = (isLocal: boolean) =>
    unguardedMethod(responder, AuthenticateRequestSchema, AuthenticateResponseSchema, ({ name, password }, reply) => {
      const login = new Login(deps, reply, { name, password, isLocal });
      // As in the v2 API itself, its root needs no quorum, so that it can save a snapshot of a surviving member.
      if (isLocal || (deps.v2Root.isRequired && responder.member.leader === noMember)) login.checkPassword();
      else reply.afterReadIndex(() => login.checkPassword());
    });
  return [
    // Fail fast during an install: Go's client logs in before each keep-alive stream, so its leases could expire.
    ['/etcdserverpb.Auth/Authenticate', Object.assign(method(false), { duringInstall: 'reject' } as const)],
    [localLoginPath, method(true)],
  ];
}

type Attempt = { readonly name: string; readonly password: string; readonly isLocal: boolean };

class Login {
  readonly #deps: LoginDeps;
  readonly #reply: Reply<typeof AuthenticateResponseSchema>;
  readonly #name: string;
  readonly #password: string;
  readonly #isLocal: boolean;

  constructor(deps: LoginDeps, reply: Reply<typeof AuthenticateResponseSchema>, { name, password, isLocal }: Attempt) {
    this.#deps = deps;
    this.#reply = reply;
    this.#name = name;
    this.#password = password;
    this.#isLocal = isLocal;
  }

  checkPassword(): void {
    const { store, passwords, v2Root } = this.#deps;
    const { call } = this.#reply;
    if (call.ended) return;
    if (v2Root.isRequired && !this.#isLocal) return this.#logInToV2();
    if (!store.isEnabled) return this.#reply.reject('authNotEnabled');
    const user = store.user(this.#name);
    if (user?.options?.noPassword === true) return this.#reject('noPasswordUser');
    const hash = this.#passwordHash;
    passwords.check(call, this.#password, hash, (isCorrect) => {
      if (isCorrect === undefined) this.#reply.reject('tooManyRequests');
      else if (!isCorrect) this.#reject('authFailed');
      else if (this.#isLocal) this.#issueLocalToken(hash);
      else this.#propose(hash);
    });
  }

  #logInToV2(): void {
    const { responder, v2Root } = this.#deps;
    v2Root.logIn(this.#reply.call, { name: this.#name, password: this.#password }, (result) => {
      if (typeof result === 'string') this.#reply.reject(result);
      else this.#reply.send({ header: generatedHeader(responder), token: result.token });
    });
  }

  get #passwordHash(): string | undefined {
    const { store } = this.#deps;
    // Deny lookalike names in a mixed cluster, because etcd members would reject writes that Quorate applies.
    const isAmbiguous = store.matchesOnlyDisplayName(this.#name) && this.#deps.mayHaveEtcd();
    const user = store.isEnabled && !isAmbiguous ? store.user(this.#name) : undefined;
    return user && text(user.password);
  }

  #issueLocalToken(checkedHash: string | undefined): void {
    const { responder, localLogins } = this.#deps;
    if (this.#passwordHash !== checkedHash) return this.checkPassword();
    this.#reply.send({ header: generatedHeader(responder), token: localLogins.issue(this.#name) });
  }

  #propose(checkedHash: string | undefined): void {
    const { tokens } = this.#deps;
    const login = create(InternalAuthenticateRequestSchema, { name: this.#name, simpleToken: tokens.secret() });
    const bytes = toBinary(InternalAuthenticateRequestSchema, login);
    this.#reply.propose(requestField.authenticate, bytes, (outcome) => this.#onApplied(outcome, checkedHash));
  }

  #onApplied(outcome: Outcome, checkedHash: string | undefined): void {
    const { responder } = this.#deps;
    if (outcome.kind !== 'login') return;
    if (this.#passwordHash !== checkedHash) return this.checkPassword();
    this.#reply.send({ header: generatedHeader(responder, outcome.revision), token: outcome.token });
  }

  #reject(error: ErrorName): void {
    const user = this.#name.slice(0, loggedNameMax);
    this.#deps.log.warn('invalid authentication was requested', { user, error: errors[error].text });
    this.#reply.reject(error);
  }
}
