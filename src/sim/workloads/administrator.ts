/**
 * Changes the users and roles of a simulated cluster at random. The model says what each change must answer.
 *
 * In runs with authentication it also turns that on and off. All clients then have a certificate, whose user it first
 * gives the role root.
 */
import type { DescMessage, MessageInitShape } from '@bufbuild/protobuf';
import { noBytes, utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import * as pb from '../../gen/etcdserverpb/rpc_pb.js';
import { guardedKeys } from '../checkers/auth-model.js';
import type { AskOptions } from '../clients/exchange.js';
import { certificateUser } from '../machine/host.js';
import type { SimCluster } from '../runs/cluster.js';

export const userNames = ['ada', 'bob', 'root'];

export class Administrator {
  /** For each user, the passwords that were requested for it, whatever became of those requests. */
  readonly passwords = new Map(userNames.map((name) => [name, [] as string[]]));
  readonly #cluster: SimCluster;
  readonly #random: Random;
  #passwordsUsed = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork();
    if (cluster.plan.hasAuth) cluster.every(this.#random.pick([100, 300]), () => this.#maintain());
    else cluster.every(this.#random.pick([300, 3000]), () => this.#changeAnything());
  }

  setPassword(name: string, options?: AskOptions): void {
    const request = { name, password: this.#newPassword(name) };
    this.#ask('UserChangePassword', pb.AuthUserChangePasswordRequestSchema, request, options);
  }

  #newPassword(name: string): string {
    const password = `p${++this.#passwordsUsed}`;
    this.passwords.get(name)?.push(password);
    return password;
  }

  /** Keeps authentication on most of the time, with users that can do something. */
  #maintain(): void {
    const random = this.#random;
    const { users, roles, isEnabled } = this.#cluster.checker.model.auth.now;
    const missing = [certificateUser, ...userNames].filter((name) => !users.has(name));
    const powerless = [certificateUser, 'root'].filter((name) => users.get(name)?.roles.includes('root') === false);
    for (const name of missing) this.#addUser(name, false);
    for (const user of powerless) this.#ask('UserGrantRole', pb.AuthUserGrantRoleRequestSchema, { user, role: 'root' });
    if (!roles.has('staff')) this.#ask('RoleAdd', pb.AuthRoleAddRequestSchema, { name: 'staff' });
    if (missing.length + powerless.length > 0) return;
    if (!isEnabled) this.#ask('AuthEnable', pb.AuthEnableRequestSchema, {});
    else if (random.oneIn(12)) this.#ask('AuthDisable', pb.AuthDisableRequestSchema, {});
    else this.#change(random.pick(userNames), random.pick(['staff', 'staff', 'root']), utf8(random.pick(guardedKeys)));
  }

  #changeAnything(): void {
    const random = this.#random;
    const someKey = () => utf8(random.pick(['', 'a', 'b', 'c', 'd']));
    const [name, role] = [random.pick(userNames), random.pick(userNames)];
    const dice = random.below(9);
    if (dice === 0) this.#addUser(name, random.oneIn(4));
    else if (dice === 1) this.#ask('RoleAdd', pb.AuthRoleAddRequestSchema, { name: role });
    else this.#change(name, role, someKey(), someKey());
  }

  #addUser(name: string, noPassword: boolean): void {
    this.#ask('UserAdd', pb.AuthUserAddRequestSchema, {
      name,
      password: this.#newPassword(name),
      options: { noPassword },
    });
  }

  #change(name: string, role: string, key: Uint8Array, rangeEnd = noBytes): void {
    const perm = { permType: this.#random.below(3), key, rangeEnd };
    const dice = this.#random.below(12);
    if (dice < 3) this.setPassword(name);
    else if (dice < 4) this.#ask('UserDelete', pb.AuthUserDeleteRequestSchema, { name });
    else if (dice < 6) this.#ask('UserGrantRole', pb.AuthUserGrantRoleRequestSchema, { user: name, role });
    else if (dice < 7) this.#ask('UserRevokeRole', pb.AuthUserRevokeRoleRequestSchema, { name, role });
    else if (dice < 8) this.#ask('RoleDelete', pb.AuthRoleDeleteRequestSchema, { role });
    else if (dice < 11) this.#ask('RoleGrantPermission', pb.AuthRoleGrantPermissionRequestSchema, { name: role, perm });
    else this.#ask('RoleRevokePermission', pb.AuthRoleRevokePermissionRequestSchema, { role, key, rangeEnd });
  }

  #ask<Request extends DescMessage>(
    method: string,
    schema: Request,
    request: MessageInitShape<Request>,
    options?: AskOptions,
  ): void {
    // All these responses have only a header.
    const schemas = [schema, pb.AuthEnableResponseSchema] as const;
    this.#cluster.clients.exchange.write(`Auth/${method}`, { schemas, request, line: () => 'done' }, options);
  }
}
