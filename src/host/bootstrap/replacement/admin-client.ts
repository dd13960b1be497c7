/** The client that changes the membership: a connection to the leader's client port, as a user with the role root. */
import { errorText } from '../../../base/error-text.js';
import type { ClusterId, MemberId } from '../../../base/ids.js';
import { Channel } from '../../../client/channel/channel.js';
import { EtcdError } from '../../../client/errors.js';
import type { RunningCluster } from '../../../cluster/joining.js';
import type { Member } from '../../../cluster/member.js';
import { clusterService, maintenanceService } from '../../../gen/api.js';
import type { TlsSettings } from '../../../net/tls/tls-settings.js';
import { readPassword } from '../../credentials/password-file.js';

export interface Credentials {
  /** For `https` URLs. Without a password, the certificate's common name is the user. */
  readonly tls: TlsSettings;
  readonly user: string;
  /** Read for each attempt, so that a wrong password can be corrected without a restart. */
  readonly passwordFile: string | undefined;
}

/** The membership operations that a replacement needs. */
export interface AdminClient extends Disposable {
  /** Lists the members. The read is linearizable, so success also proves that the cluster has a quorum. */
  list(): Promise<readonly Member[]>;
  remove(id: MemberId): Promise<void>;
  add(peerUrls: readonly string[], isLearner: boolean): Promise<MemberId>;
  promote(id: MemberId): Promise<void>;
}

/** This member's credentials do not allow membership changes. */
export class NotAuthorized extends Error {
  override readonly name = 'NotAuthorized';

  constructor(reason: string) {
    super(
      `this member is not authorized to change the cluster membership (${reason}): give it a user with the root role, ` +
        'using --replace-user and --replace-password-file, or --replace-cert-file and --replace-key-file',
    );
  }
}

/** Wraps authentication and permission errors in `NotAuthorized`. Returns other errors unchanged. */
export function asAuthError(cause: unknown): unknown {
  const isDenied =
    cause instanceof EtcdError &&
    cause.is('userEmpty', 'userNotFound', 'authFailed', 'noPasswordUser', 'permissionDenied');
  return isDenied ? new NotAuthorized(cause.text) : cause;
}

/**
 * Connects to a voter other than `own` that knows a leader, or rejects. It prefers the leader, because a Go follower
 * cannot forward a promotion from a user who is authenticated by certificate.
 */
export async function connectTo(
  cluster: RunningCluster,
  own: Member | undefined,
  credentials: Credentials,
): Promise<AdminClient> {
  const voters = cluster.members.filter(({ id, isLearner }) => !isLearner && id !== own?.id);
  const endpoints = voters.flatMap(({ clientUrls }) => clientUrls);
  if (endpoints.length === 0) throw new Error('no other member serves clients');
  const channel = new Channel({ endpoints, ...tlsFor(endpoints, credentials), ...loginOf(credentials) });
  try {
    return adminClientAt(channel, await leaderAmong(channel, endpoints, cluster.id));
  } catch (cause) {
    channel.close();
    throw cause;
  }
}

const tlsFor = (endpoints: readonly string[], { tls }: Credentials) =>
  endpoints.some((url) => /^(https|unixs):/.test(url)) ? { tls } : {};

function loginOf({ user, passwordFile }: Credentials) {
  try {
    return passwordFile === undefined ? {} : { user, password: readPassword(passwordFile) };
  } catch (cause) {
    throw new NotAuthorized(errorText(cause));
  }
}

async function leaderAmong(channel: Channel, endpoints: readonly string[], clusterId: ClusterId): Promise<string> {
  let follower: string | undefined;
  const attempts = endpoints.map(async (endpoint) => {
    const { header, leader } = await channel.call(maintenanceService.status, {}, { endpoint });
    // A URL such as `http://localhost:2379` may reach a different server from this machine.
    if (header?.clusterId !== clusterId) throw new Error(`${endpoint} belongs to another cluster`);
    if (leader === header.memberId) return endpoint;
    if (leader !== 0n) follower = endpoint;
    throw new Error(`${endpoint} has no leader`);
  });
  return Promise.any(attempts).catch(({ errors }: AggregateError) => {
    if (follower !== undefined) return follower;
    throw errors.find((cause) => asAuthError(cause) instanceof NotAuthorized) ?? errors[0];
  });
}

function adminClientAt(channel: Channel, endpoint: string): AdminClient {
  return {
    async list() {
      const { members } = await channel.call(clusterService.memberList, { linearizable: true }, { endpoint });
      return members.map(({ ID, name, peerURLs, clientURLs, isLearner }) => ({
        ...{ id: ID as MemberId, name, isLearner },
        ...{ peerUrls: peerURLs, clientUrls: clientURLs },
      }));
    },
    async remove(id) {
      await channel.call(clusterService.memberRemove, { ID: id }, { endpoint });
    },
    async add(peerURLs, isLearner) {
      const { member } = await channel.call(clusterService.memberAdd, { peerURLs, isLearner }, { endpoint });
      return member?.ID as MemberId;
    },
    async promote(id) {
      await channel.call(clusterService.memberPromote, { ID: id }, { endpoint });
    },
    [Symbol.dispose]: () => channel.close(),
  };
}
