/** Findings about what etcd and Quorate would apply or read differently. */
import { requestField } from '../../apply/request-field.js';
import { isAmbiguousHash } from '../../auth/logged-hash.js';
import { displayName } from '../../auth/name-map.js';
import { membersWithout, requiredUpgradeFor } from '../../diagnosis/older-etcd.js';
import { AuthUserAddRequestSchema, AuthUserChangePasswordRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { requestIn } from '../../member/records/etcd-membership.js';
import { decodeGenerated, withRawText } from '../../wire/messages/generated.js';
import type { Entry } from '../../wire/raftpb/types.js';
import { type Finding, note, obstacle, unchecked } from './findings.js';

type Versions = Parameters<typeof membersWithout>[1];

const txnRiskText =
  'permits transactions that Quorate refuses, so with authentication on, a rolling move can leave the members with different data.';
const stopAdvice = 'Or stop all members, run this check on each with --data-dir, and only then start Quorate on them.';

/** Reports etcd releases that could diverge from Quorate in a mixed cluster. `hasAuth` is undefined if unknown. */
export function olderEtcdFindings(members: Versions, hasAuth: boolean | undefined): Finding[] {
  const findings: Finding[] = [];
  const txnGap = hasAuth === false ? undefined : membersWithout('txnPermissions', members);
  if (txnGap !== undefined) {
    const text = `The etcd on ${txnGap.name} ${txnRiskText}`;
    const upgrade = `Upgrade etcd to ${txnGap.version} or later first.`;
    if (members.length === 1) findings.push(note(text, `${upgrade} A move in place needs no upgrade.`));
    else findings.push((hasAuth ? obstacle : unchecked)(text, upgrade, stopAdvice));
  }
  const costGap = membersWithout('nestedTxnCost', members);
  if (costGap !== undefined && members.length > 1) {
    const learners = membersWithout('learnerUpdate', members) ? ', or when the peer URLs of a learner are updated' : '';
    const text = `The etcd on ${costGap.name} can disagree with Quorate under the alarm NOSPACE${learners}.`;
    findings.push(note(text, `Avoid that during the move, or upgrade etcd to ${costGap.version} or later first.`));
  }
  return findings;
}

/** Findings for a stopped member of a cluster with auth. Its files do not record etcd's patch version. */
export function unknownPatchFindings(clusterVersion = '3.5.0'): Finding[] {
  const release = requiredUpgradeFor('txnPermissions', clusterVersion);
  if (release === undefined) return [];
  const remedy = 'Unless all members are stopped, check the others: quoratectl migrate check';
  return [note(`An etcd before ${release} ${txnRiskText}`, remedy)];
}

const nameHint = 'With etcd, add it again under a name in UTF-8, and delete the old one.';

/** Reports a user or role name that is not UTF-8. `name` is raw text, or undefined if it could not be decoded. */
export function invalidNameFinding(kind: 'user' | 'role', name?: string): Finding {
  const who = name === undefined ? `A ${kind}` : `The ${kind} ${displayName(name)}`;
  if (kind === 'user') return obstacle(`${who} has a name that is not UTF-8, so it could not log in.`, nameHint);
  return note(`${who} has a name that is not UTF-8. It keeps working, but clients cannot send that name.`, nameHint);
}

/** Reports the password changes, among unapplied entries, that Quorate could not apply as etcd would. */
export function unappliedFindings(entries: readonly Entry[]): Finding[] {
  return entries
    .filter(hasIncompatiblePassword)
    .map(({ index }) =>
      obstacle(
        `Entry ${index} of the log sets a password in a form that Quorate does not read as etcd does.`,
        'Start etcd once more, and stop it with SIGTERM when it has caught up.',
      ),
    );
}

function hasIncompatiblePassword(entry: Entry): boolean {
  const request = requestIn(entry);
  if (request?.field !== requestField.userAdd && request?.field !== requestField.userChangePassword) return false;
  const { field, bytes, start, end } = request;
  const schema = field === requestField.userAdd ? AuthUserAddRequestSchema : AuthUserChangePasswordRequestSchema;
  const decoded = withRawText(() => decodeGenerated(schema, bytes, start, end));
  if (!decoded.ok || ('options' in decoded.message && decoded.message.options?.noPassword === true)) return false;
  const { password, hashedPassword } = decoded.message;
  // etcd 3.4 logs passwords in plain text.
  return hashedPassword === '' ? password !== '' : isAmbiguousHash(hashedPassword);
}
