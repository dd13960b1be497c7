/** Rules about settings that let clients read data without the permission for it. */
import { type Finding, risky } from './finding.js';
import { type Members, namesOf } from './state.js';

export function accessFindings(members: Members): Finding[] {
  const open = members.filter(({ vitals }) => vitals?.peerPortAcceptsClients === 1);
  const findings = open.length > 0 ? [risky('peerPortOpen', { name: namesOf(open) })] : [];
  if (members.some(({ vitals }) => vitals?.hasOnlyV2Auth === 1)) findings.push(risky('onlyV2Auth'));
  return findings;
}
