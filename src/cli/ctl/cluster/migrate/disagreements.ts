/** Findings about what etcd and Quorate would apply or read differently. */
import { requestField } from '../../../../apply/request-field.js';
import { isDisputedHash } from '../../../../auth/logged-hash.js';
import { shownName } from '../../../../auth/name-map.js';
import { lacking, releaseWith } from '../../../../diagnosis/older-etcd.js';
import { AuthUserAddRequestSchema, AuthUserChangePasswordRequestSchema } from '../../../../gen/etcdserverpb/rpc_pb.js';
import { requestIn } from '../../../../member/records/trusted-members.js';
import { decodeGenerated, withRawText } from '../../../../wire/messages/generated.js';
import type { Entry } from '../../../../wire/raftpb/types.js';
import { type Finding, note, obstacle, unchecked } from './findings.js';

type Versions = Parameters<typeof lacking>[1];

const permits =
  'permits transactions that Quorate refuses, so with authentication on, a rolling move can leave the members with different data.';
const allStopped = 'Or stop all members, run this check on each with --data-dir, and only then start Quorate on them.';

/** `hasAuth` is undefined if it is not known. A single member that moves in place never shares a cluster with etcd. */
export function olderEtcdFindings(members: Versions, hasAuth: boolean | undefined): Finding[] {
  const findings: Finding[] = [];
  const older = hasAuth === false ? undefined : lacking('txnPermissions', members);
  if (older !== undefined) {
    const text = `The etcd on ${older.name} ${permits}`;
    const upgrade = `Upgrade etcd to ${older.version} or later first.`;
    if (members.length === 1) findings.push(note(text, `${upgrade} A move in place needs no upgrade.`));
    else findings.push((hasAuth ? obstacle : unchecked)(text, upgrade, allStopped));
  }
  const rare = lacking('nestedTxnCost', members);
  if (rare !== undefined && members.length > 1) {
    const learners = lacking('learnerUpdate', members) ? ', or when the peer URLs of a learner are updated' : '';
    const text = `The etcd on ${rare.name} can disagree with Quorate under the alarm NOSPACE${learners}.`;
    findings.push(note(text, `Avoid that during the move, or upgrade etcd to ${rare.version} or later first.`));
  }
  return findings;
}

/** For a stopped member of a cluster with authentication. Its files do not tell the patch release. */
export function unknownPatchFindings(clusterVersion = '3.5.0'): Finding[] {
  const release = releaseWith('txnPermissions', clusterVersion);
  if (release === undefined) return [];
  const remedy = 'Unless all members are stopped, check the others: quoratectl migrate check';
  return [note(`An etcd before ${release} ${permits}`, remedy)];
}

const renaming = 'With etcd, add it again under a name in UTF-8, and delete the old one.';

/** `name` is raw text, and undefined if etcd has listed it but it could not be read. */
export function invalidNameFinding(kind: 'user' | 'role', name?: string): Finding {
  const who = name === undefined ? `A ${kind}` : `The ${kind} ${shownName(name)}`;
  if (kind === 'user') return obstacle(`${who} has a name that is not UTF-8, so it could not log in.`, renaming);
  return note(`${who} has a name that is not UTF-8. It keeps working, but clients cannot send that name.`, renaming);
}

/** Reports changes of passwords among the entries that etcd's database lacks, if Quorate could not apply them as etcd would. */
export function unappliedFindings(entries: readonly Entry[]): Finding[] {
  return entries
    .filter(hasDisputedPassword)
    .map(({ index }) =>
      obstacle(
        `Entry ${index} of the log sets a password in a form that Quorate does not read as etcd does.`,
        'Start etcd once more, and stop it with SIGTERM when it has caught up.',
      ),
    );
}

function hasDisputedPassword(entry: Entry): boolean {
  const request = requestIn(entry);
  if (request?.field !== requestField.userAdd && request?.field !== requestField.userChangePassword) return false;
  const { field, bytes, start, end } = request;
  const schema = field === requestField.userAdd ? AuthUserAddRequestSchema : AuthUserChangePasswordRequestSchema;
  const decoded = withRawText(() => decodeGenerated(schema, bytes, start, end));
  if (!decoded.ok || ('options' in decoded.message && decoded.message.options?.noPassword === true)) return false;
  const { password, hashedPassword } = decoded.message;
  // etcd 3.4 logs passwords in plain text.
  return hashedPassword === '' ? password !== '' : isDisputedHash(hashedPassword);
}
