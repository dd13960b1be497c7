/** Finds members that were left drained, and watch streams that `rebalance` would even out. */
import { idToHex } from '../../../base/ids.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { isSkewed } from '../../../diagnosis/clients.js';
import type { AddConnectionFlags } from '../context/connection-flags.js';
import type { Finding } from './finding-text.js';
import type { MemberInfo } from './member-info.js';

type Members = readonly Pick<MemberInfo, 'id' | 'name' | 'isLearner' | 'vitals'>[];

/** An unhealthy member has few streams for a good reason, so `rebalance` is suggested only if `isHealthy`. */
export function clientFindings(members: Members, addFlags: AddConnectionFlags, isHealthy: boolean): Finding[] {
  const drained = members.filter(({ vitals }) => vitals?.isDrained === 1);
  const findings = drained.map(({ id, name }): Finding => {
    const undrain = addFlags(shellCommand('quoratectl member undrain', idToHex(id)));
    const text = visibleText(`${name} is drained, so it is not ready and sends watches away.`);
    return { level: 'risky', text, remedy: [`Restart it, or end the drain: ${undrain}`] };
  });
  const voters = members.flatMap(({ name, isLearner, vitals: { movableStreams, isDrained } = {} }) =>
    isLearner || isDrained === 1 || movableStreams === undefined ? [] : { name, movableStreams },
  );
  const areAllCounted = members.every(({ isLearner, vitals }) => isLearner || vitals?.movableStreams !== undefined);
  if (!isHealthy || !areAllCounted || !isSkewed(voters.map(({ movableStreams }) => movableStreams))) return findings;
  const counts = voters.map(({ name, movableStreams }) => `${name} ${movableStreams}`).join(', ');
  const remedy = [`If their clients know all members, even them out: ${addFlags('quoratectl rebalance')}`];
  return [...findings, { level: 'risky', text: visibleText(`The watch streams are uneven: ${counts}.`), remedy }];
}
