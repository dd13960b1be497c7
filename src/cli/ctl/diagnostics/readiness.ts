/** Checks each member's `/readyz`, which catches problems that its status and metrics do not show. */
import { withoutCredentials } from '../../../base/text/redact.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { isReplica } from '../../../diagnosis/vitals.js';
import type { Finding } from './finding-text.js';
import type { MemberInfo } from './member-info.js';

type ProbedMember = Pick<MemberInfo, 'name' | 'endpoint' | 'isLearner' | 'repair' | 'vitals'>;

/** Reports the members that are not ready. Members without `/readyz`, such as etcd 3.4, are skipped. A drain is no failure. */
export async function readinessFindings(
  members: readonly ProbedMember[],
  readyzAt: (endpoint: string) => Promise<string>,
): Promise<Finding[]> {
  const reasonAt = async (endpoint: string) =>
    /^\[-\](?!not_drained )\w+ failed: (.{1,300})/m.exec(await readyzAt(endpoint).catch(() => ''))?.[1];
  const expected = members.filter((member) => (!member.isLearner || isReplica(member)) && member.repair === undefined);
  const findings = expected.map(async ({ name, endpoint }): Promise<Finding[]> => {
    // Check twice, because an election can cause a single failure.
    const reason = (await reasonAt(endpoint)) && (await reasonAt(endpoint));
    if (reason === undefined) return [];
    const text = visibleText(withoutCredentials(`${name} is not ready: ${reason}`));
    return [
      { level: 'broken', text, remedy: ['Check its log, and that it can connect to the peer URLs of the others.'] },
    ];
  });
  return (await Promise.all(findings)).flat();
}
