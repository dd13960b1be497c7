/**
 * Users that log in with a password, and go on using their tokens while passwords, roles and permissions change.
 *
 *     a login             succeeds only with a password that was right at some time during the call
 *     a read              succeeds only if the token was valid, and its user permitted, at some time during the call
 *     a write             has the outcome that the model computes for the user in its entry
 *     a revoked token     is unknown to a member that has applied the revocation, and makes no proposal there
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { type Bytes, utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import {
  AuthenticateRequestSchema,
  AuthenticateResponseSchema,
  RangeRequestSchema,
  TxnRequestSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { errors } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { type AuthState, protectedKeys } from '../checkers/auth-model.js';
import { assert, readRequestNumber } from '../checkers/checker.js';
import type { SendOptions } from '../clients/exchange.js';
import { op } from '../clients/random-client.js';
import type { SimHost } from '../machine/host.js';
import type { SimCluster } from '../runs/cluster.js';
import { type Administrator, userNames } from './administrator.js';
import type { Workload } from './workload.js';

/** A successful login. Passwords are never reused, so a password change revokes the token permanently. */
interface Login {
  readonly name: string;
  readonly password: string;
  readonly token: string;
}

const isValid = (state: AuthState, { name, password }: Login): boolean => state.hasPassword(name, password);

export class TokenUsers implements Workload {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #administrator: Administrator;
  #logins: Login[] = [];
  readonly #authRevisions = new WeakMap<SimHost, number>();
  /** The login that each write was sent with, keyed by request number. */
  readonly #loginByWrite = new Map<number, Login>();

  constructor(cluster: SimCluster, administrator: Administrator) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork();
    this.#administrator = administrator;
    cluster.every(this.#random.pick([40, 100]), () => this.#step());
  }

  /** Intercepts `propose`, because the decision to propose is not visible from outside a member. */
  onStart({ assembled: { member } }: SimHost): void {
    const { propose } = member;
    member.propose = (field, bytes, start, end, waiter) => {
      const login = this.#loginByWrite.get(readRequestNumber(bytes.subarray(start, end)) ?? 0);
      const [state] = login === undefined ? [] : this.#cluster.checker.model.auth.since(member.applied);
      if (login !== undefined && state?.isEnabled === true && member.applied <= this.#cluster.checker.model.applied)
        assert(
          isValid(state, login),
          () => `a member proposes a write with a token of ${login.name} that it has revoked`,
        );
      return propose.call(member, field, bytes, start, end, waiter);
    };
  }

  /** Checks the tokens that a member holds whenever its users have changed, by an entry or by a snapshot. */
  poll(host: SimHost): void {
    const { auth, tokens, member, mode } = host.assembled;
    if (mode.current !== 'running' || this.#authRevisions.get(host) === auth.revision) return;
    this.#authRevisions.set(host, auth.revision);
    const state = this.#cluster.checker.model.auth.at(member.applied);
    for (const login of this.#logins)
      assert(
        (state.isEnabled && isValid(state, login)) || tokens.identify(login.token, auth.revision) === undefined,
        () => `a member keeps a token of ${login.name} that entry ${state.index} has revoked`,
      );
  }

  #step(): void {
    const random = this.#random;
    const { clients } = this.#cluster;
    const roll = random.below(20);
    if (roll < 5 || this.#logins.length === 0) return this.#logIn(random.pick(userNames));
    const login = random.pick(this.#logins);
    const key = random.pick(protectedKeys);
    if (roll < 13) this.#read(login, key);
    else if (roll < 19) clients.kv.put({ key: utf8(key), value: utf8(login.name) }, this.#writeAs(login));
    else this.#setPasswords(login);
  }

  /** Changes several passwords at once, as a rotation job would. */
  #setPasswords(login: Login): void {
    const host = this.#cluster.randomHost(this.#random);
    for (let count = 1 + this.#random.below(4); count > 0; count--)
      this.#administrator.setPassword(this.#random.pick(userNames), { ...this.#writeAs(login), host });
  }

  /** Records that the next write uses `login`, and returns the send options with its token. */
  #writeAs(login: Login): SendOptions {
    this.#loginByWrite.set(this.#cluster.clients.exchange.number + 1, login);
    return { metadata: { token: login.token } };
  }

  #logIn(name: string): void {
    const { clients, checker, counts } = this.#cluster;
    const { auth, applied } = checker.model;
    const known = this.#administrator.passwords.get(name) ?? [];
    const currentPassword = known.findLast((each) => auth.now.hasPassword(name, each));
    const password = (this.#random.oneIn(4) ? this.#random.pick(known.slice(-3)) : currentPassword) ?? 'guessed';
    const request = toBinary(AuthenticateRequestSchema, create(AuthenticateRequestSchema, { name, password }));
    clients.exchange.send('Auth/Authenticate', request, (call) => {
      const response = clients.exchange.responseOf(call, AuthenticateResponseSchema);
      if (typeof response !== 'object') return;
      const login = { name, password, token: response.token };
      const wasValid = auth.since(applied).some((state) => state.isEnabled && isValid(state, login));
      assert(wasValid, () => `${name} logs in with a password that was wrong throughout the call`);
      this.#logins = [...this.#logins.slice(-3), login];
      counts.logins++;
    });
  }

  #read(login: Login, key: string): void {
    const { clients, checker } = this.#cluster;
    const { auth, applied } = checker.model;
    const [name, request] = readRequest(utf8(key), this.#random);
    const isPermitted = (state: AuthState) => state.permits(login.name, 'read', key);
    clients.exchange.send(
      name,
      request,
      ({ status }) => {
        const states = auth.since(applied);
        const wasAllowed = states.some((state) => !state.isEnabled || (isValid(state, login) && isPermitted(state)));
        assert(status?.code !== grpcCode.ok || wasAllowed, () => `${login.name} reads ${key} without permission`);
        const isDenied = status?.text === errors.permissionDenied.text;
        assert(!isDenied || !states.every(isPermitted), () => `${login.name} is denied ${key} despite a permission`);
      },
      { metadata: { token: login.token } },
    );
  }
}

function readRequest(key: Bytes, random: Random): [string, Bytes] {
  if (random.oneIn(3))
    return ['KV/Txn', toBinary(TxnRequestSchema, create(TxnRequestSchema, { success: [op('requestRange', { key })] }))];
  return [
    random.pick(['KV/Range', 'KV/RangeStream']),
    toBinary(RangeRequestSchema, create(RangeRequestSchema, { key })),
  ];
}
