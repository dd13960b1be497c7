/** Asks the members for their own verdict, which covers faults that show in no status or metric. */
import { withoutCredentials } from '../../../base/redact.js';
import { visibleText } from '../../../base/visible-text.js';
import type { Finding } from './finding-text.js';
import type { MemberInfo } from './member-info.js';

type Asked = Pick<MemberInfo, 'name' | 'endpoint' | 'isLearner' | 'repair'>;

/** `readyzAt` returns the page. A member without one, such as etcd 3.4, has no finding. */
export async function readinessFindings(
  members: readonly Asked[],
  readyzAt: (endpoint: string) => Promise<string>,
): Promise<Finding[]> {
  const reasonAt = async (endpoint: string) =>
    /^\[-\]\w+ failed: (.{1,300})/m.exec(await readyzAt(endpoint).catch(() => ''))?.[1];
  const expected = members.filter(({ isLearner, repair }) => !isLearner && repair === undefined);
  const findings = expected.map(async ({ name, endpoint }): Promise<Finding[]> => {
    // One failure may be an election.
    const reason = (await reasonAt(endpoint)) && (await reasonAt(endpoint));
    if (reason === undefined) return [];
    const text = visibleText(withoutCredentials(`${name} is not ready: ${reason}`));
    return [
      { level: 'broken', text, remedy: ['Check its log, and that it can connect to the peer URLs of the others.'] },
    ];
  });
  return (await Promise.all(findings)).flat();
}
