/** etcd's periodic corruption checks. Runs of the same check never overlap. */
import { idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { EtcdChecks } from './etcd-checks.js';

export function corruptionChecks(
  checker: EtcdChecks,
  log: Logger,
  { memberId, corruptCheckMs }: { readonly memberId: MemberId; readonly corruptCheckMs: number },
) {
  const fields = { 'local-member-id': idToHex(memberId), interval: `${corruptCheckMs / 1000}s` };
  if (corruptCheckMs > 0) log.info('enabled corruption checking', fields);
  return {
    current: oneAtATime((done) =>
      checker.checkNow((error) => {
        if (error !== undefined) log.warn('failed to check hash KV', { error });
        done();
      }),
    ),
    compacted: oneAtATime((done) => checker.checkCompactions(done)),
  };
}

function oneAtATime(check: (done: () => void) => void): () => void {
  let isRunning = false;
  return () => {
    if (isRunning) return;
    isRunning = true;
    check(() => {
      isRunning = false;
    });
  };
}
