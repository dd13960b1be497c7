/**
 * Manages the users and roles of a simulated cluster at random. Auth itself stays off, because the other clients do not
 * log in.
 *
 * The checker compares what each entry changes on every member. At the end, all stores must be equal, including those of
 * members that were restored from a snapshot.
 */
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import type { AuthStore } from '../../auth/store.js';
import { utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import {
  AuthRoleAddRequestSchema,
  AuthRoleDeleteRequestSchema,
  AuthRoleGrantPermissionRequestSchema,
  AuthRoleRevokePermissionRequestSchema,
  AuthUserAddRequestSchema,
  AuthUserChangePasswordRequestSchema,
  AuthUserDeleteRequestSchema,
  AuthUserGrantRoleRequestSchema,
  AuthUserRevokeRoleRequestSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import type { SimCluster } from '../runs/cluster.js';

const names = ['ada', 'bob', 'root'];
const keys = ['', 'a', 'b', 'c', 'd'];

export class Administrator {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #everyMs: number;

  constructor(cluster: SimCluster, seed: number) {
    this.#cluster = cluster;
    // A generator of its own leaves the rest of the run as it would be without an administrator.
    this.#random = new Random(seed + 0x10000);
    this.#everyMs = this.#random.pick([300, 3000]);
    this.#later();
  }

  #later(): void {
    this.#cluster.schedule.after(this.#random.below(2 * this.#everyMs), () => {
      if (this.#cluster.healing) return;
      this.#act();
      this.#later();
    });
  }

  #act(): void {
    const random = this.#random;
    const [name, role, key, rangeEnd] = [
      random.pick(names),
      random.pick(names),
      utf8(random.pick(keys)),
      utf8(random.pick(keys)),
    ];
    const perm = { permType: random.below(3), key, rangeEnd };
    const password = String(random.below(100));
    switch (random.below(9)) {
      case 0:
        return this.#ask('UserAdd', AuthUserAddRequestSchema, {
          name,
          password,
          options: { noPassword: random.oneIn(4) },
        });
      case 1:
        return this.#ask('UserChangePassword', AuthUserChangePasswordRequestSchema, { name, password });
      case 2:
        return this.#ask('UserDelete', AuthUserDeleteRequestSchema, { name });
      case 3:
        return this.#ask('UserGrantRole', AuthUserGrantRoleRequestSchema, { user: name, role });
      case 4:
        return this.#ask('UserRevokeRole', AuthUserRevokeRoleRequestSchema, { name, role });
      case 5:
        return this.#ask('RoleAdd', AuthRoleAddRequestSchema, { name: role });
      case 6:
        return this.#ask('RoleDelete', AuthRoleDeleteRequestSchema, { role });
      case 7:
        return this.#ask('RoleGrantPermission', AuthRoleGrantPermissionRequestSchema, { name: role, perm });
      default:
        return this.#ask('RoleRevokePermission', AuthRoleRevokePermissionRequestSchema, { role, key, rangeEnd });
    }
  }

  #ask<Request extends DescMessage>(method: string, schema: Request, request: MessageInitShape<Request>): void {
    const { serving } = this.#cluster;
    if (serving.length === 0) return;
    const host = this.#random.pick(serving);
    const bytes = toBinary(schema, create(schema, request));
    this.#cluster.reach(host, () => host.call(`/etcdserverpb.Auth/${method}`).write(bytes));
  }
}

/** All users, roles and permissions as text. */
export function storeText(store: AuthStore): string {
  const users = store.users.map((name) => `${name}: ${store.user(name)?.roles.join()}`);
  const roles = store.roles.map((name) => {
    const permissions = store.permissionsOf(name) ?? [];
    return `${name}: ${permissions.map(({ permType, key, rangeEnd }) => `${permType} ${key}-${rangeEnd}`).join()}`;
  });
  return `@${store.revision} users ${users.join('; ')} roles ${roles.join('; ')}`;
}
