/** Rules about certificates that have expired, or soon will. */
import { broken, type Finding, risky } from './finding.js';
import { groupedBy } from './groups.js';
import { type ClusterState, type MemberState, namesOf } from './state.js';
import { thresholds } from './thresholds.js';
import { type CertificateUse, certificateFlags } from './vitals.js';

const uses = Object.keys(certificateFlags) as readonly CertificateUse[];

type Owner = Pick<MemberState, 'name' | 'vitals'>;
type Input = Pick<ClusterState, 'now' | 'ownCertificates'> & { readonly members: readonly Owner[] };

export function certificateFindings({ members, now, ownCertificates = {} }: Input): Finding[] {
  const expired = problemsOf(members, (expiresAt) => expiresAt < now).map(({ name, flag, firstAt }) =>
    broken('certificateExpired', { name, flag, agoSeconds: now - firstAt }),
  );
  const expiring = problemsOf(members, (expiresAt) => isSoon(expiresAt - now)).map(({ name, flag, firstAt }) =>
    risky('certificateExpires', { name, flag, leftSeconds: firstAt - now }),
  );
  for (const [flag, expiresAt] of Object.entries(ownCertificates)) {
    if (expiresAt < now) expired.push(broken('ownCertificateExpired', { flag, agoSeconds: now - expiresAt }));
    if (isSoon(expiresAt - now)) expiring.push(risky('ownCertificateExpires', { flag, leftSeconds: expiresAt - now }));
  }
  return [...expired, ...expiring];
}

/** Finds bad certificates, and groups those with the same members and expiry, as one file may have several uses. */
function problemsOf(members: readonly Owner[], isBad: (expiresAt: number) => boolean) {
  const byUse = uses.flatMap((use) => {
    const expiryOf = ({ vitals }: Owner) => vitals?.certificates?.[use] ?? Infinity;
    const bad = members.filter((member) => isBad(expiryOf(member)));
    if (bad.length === 0) return [];
    return { name: namesOf(bad), flag: certificateFlags[use], firstAt: Math.min(...bad.map(expiryOf)) };
  });
  return groupedBy(byUse, ({ name, firstAt }) => `${firstAt} ${name}`).flatMap((group) =>
    group.slice(0, 1).map((first) => ({ ...first, flag: group.map(({ flag }) => flag).join(', ') })),
  );
}

const isSoon = (leftSeconds: number): boolean => leftSeconds >= 0 && leftSeconds < thresholds.certificateSeconds;
