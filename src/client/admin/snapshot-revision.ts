/** Checks a snapshot against the read that preceded it, because a balancer can send the two calls to different members. */
import { grpcCode } from '../../wire/grpc/service.js';
import { EtcdError } from '../errors.js';

/** Throws if the snapshot is older than `revisionMin`. Only its first message has a header, and etcd sends none. */
export function requireRevision(header: { readonly revision: number } | undefined, revisionMin: number): void {
  if (header === undefined || header.revision >= revisionMin) return;
  throw new EtcdError(
    grpcCode.failedPrecondition,
    `the snapshot has revision ${header.revision}, but the cluster has reached ${revisionMin}: the member that sent it is behind, so try again`,
  );
}
