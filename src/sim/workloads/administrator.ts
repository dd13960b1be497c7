/**
 * Changes the users and roles of a simulated cluster at random. The model says what each change must return.
 *
 * In runs with authentication, it also enables and disables auth. All clients then share a certificate, whose user is
 * granted the root role first.
 */
import type { DescMessage, MessageInitShape } from '@bufbuild/protobuf';
import { noBytes, utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import * as pb from '../../gen/etcdserverpb/rpc_pb.js';
import { protectedKeys } from '../checkers/auth-model.js';
import type { SendOptions } from '../clients/exchange.js';
import { certificateUser } from '../machine/host.js';
import type { SimCluster } from '../runs/cluster.js';

export const userNames = ['ada', 'bob', 'root'];

export class Administrator {
  /** Every password ever sent for each user, whether or not the request succeeded. */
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

  setPassword(name: string, options?: SendOptions): void {
    const request = { name, password: this.#newPassword(name) };
    this.#send('UserChangePassword', pb.AuthUserChangePasswordRequestSchema, request, options);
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
    const nonRoot = [certificateUser, 'root'].filter((name) => users.get(name)?.roles.includes('root') === false);
    for (const name of missing) this.#addUser(name, false);
    for (const user of nonRoot) this.#send('UserGrantRole', pb.AuthUserGrantRoleRequestSchema, { user, role: 'root' });
    if (!roles.has('staff')) this.#send('RoleAdd', pb.AuthRoleAddRequestSchema, { name: 'staff' });
    if (missing.length + nonRoot.length > 0) return;
    if (!isEnabled) this.#send('AuthEnable', pb.AuthEnableRequestSchema, {});
    else if (random.oneIn(12)) this.#send('AuthDisable', pb.AuthDisableRequestSchema, {});
    else
      this.#change(random.pick(userNames), random.pick(['staff', 'staff', 'root']), utf8(random.pick(protectedKeys)));
  }

  #changeAnything(): void {
    const random = this.#random;
    const someKey = () => utf8(random.pick(['', 'a', 'b', 'c', 'd']));
    const [name, role] = [random.pick(userNames), random.pick(userNames)];
    const roll = random.below(9);
    if (roll === 0) this.#addUser(name, random.oneIn(4));
    else if (roll === 1) this.#send('RoleAdd', pb.AuthRoleAddRequestSchema, { name: role });
    else this.#change(name, role, someKey(), someKey());
  }

  #addUser(name: string, noPassword: boolean): void {
    this.#send('UserAdd', pb.AuthUserAddRequestSchema, {
      name,
      password: this.#newPassword(name),
      options: { noPassword },
    });
  }

  #change(name: string, role: string, key: Uint8Array, rangeEnd = noBytes): void {
    const perm = { permType: this.#random.below(3), key, rangeEnd };
    const roll = this.#random.below(12);
    if (roll < 3) this.setPassword(name);
    else if (roll < 4) this.#send('UserDelete', pb.AuthUserDeleteRequestSchema, { name });
    else if (roll < 6) this.#send('UserGrantRole', pb.AuthUserGrantRoleRequestSchema, { user: name, role });
    else if (roll < 7) this.#send('UserRevokeRole', pb.AuthUserRevokeRoleRequestSchema, { name, role });
    else if (roll < 8) this.#send('RoleDelete', pb.AuthRoleDeleteRequestSchema, { role });
    else if (roll < 11)
      this.#send('RoleGrantPermission', pb.AuthRoleGrantPermissionRequestSchema, { name: role, perm });
    else this.#send('RoleRevokePermission', pb.AuthRoleRevokePermissionRequestSchema, { role, key, rangeEnd });
  }

  #send<Request extends DescMessage>(
    method: string,
    schema: Request,
    request: MessageInitShape<Request>,
    options?: SendOptions,
  ): void {
    // All these responses have only a header.
    const schemas = [schema, pb.AuthEnableResponseSchema] as const;
    this.#cluster.clients.exchange.write(`Auth/${method}`, { schemas, request, format: () => 'done' }, options);
  }
}
