/** `quoratectl migrate`: checks and finalizes a migration from etcd to Quorate. */

import { visibleText } from '../../base/text/visible-text.js';
import { apiVersion } from '../../base/version.js';
import { finalizeAction, shortVersion } from '../../cluster/version.js';
import { type DowngradeRequestDowngradeAction, maintenanceService } from '../../gen/api.js';
import type { Command } from '../command-tree.js';
import { connectionFlagsOf } from '../ctl/context/connection-flags.js';
import { fetchMemberInfo, findMembers } from '../ctl/diagnostics/member-info.js';
import { badArguments, exitCode, Failure } from '../ctl/failure.js';
import { groups } from '../ctl/groups.js';
import { inSession, type Session } from '../ctl/session.js';
import { text, texts } from '../flags.js';

const timeoutMs = 2000;
const targetVersion = shortVersion(apiVersion);

/** Returns one line for each member that blocks raising the cluster version. */
async function findBlockers(session: Session): Promise<string[]> {
  const members = await fetchMemberInfo(session, await findMembers(session, timeoutMs), timeoutMs);
  return members.flatMap(({ name, status }) => {
    if (status === undefined) return [`${name} is not responding`];
    if (status.downgradeInfo?.enabled)
      return [`${name} is being downgraded: run ${connectionFlagsOf(session)('quoratectl downgrade cancel')}`];
    return shortVersion(status.version) === targetVersion ? [] : [`${name} still runs etcd ${status.version}`];
  });
}

const finalizeCommand: Command = {
  use: 'finalize',
  short: `Raises the cluster version to ${targetVersion}, after which members cannot return to an older etcd`,
  long: `Raises the cluster version to ${targetVersion}.

Until then, a cluster migrated from an older etcd keeps its version, so that its members can be rolled back.
All members must be up, and none may run an older etcd.`,
  isExtension: true,
  flags: [],
  run: inSession(async (session) => {
    if (session.args.length > 0) throw badArguments('migrate finalize takes no arguments');
    const failure = (reasons: readonly string[]) =>
      new Failure(`the migration cannot be finalized: ${visibleText(reasons.join('; '))}`, exitCode.error);
    const reasons = await findBlockers(session);
    if (reasons.length > 0) throw failure(reasons);
    const action = finalizeAction as DowngradeRequestDowngradeAction;
    const { version } = await session.call(maintenanceService.downgrade, { action, version: '' });
    if (version !== targetVersion)
      throw failure([`the cluster stays at ${version}, because some members cannot reach each other`]);
    session.print(`Migration finalized: the cluster version is ${version}\n`);
  }),
};

const checkCommand: Command = {
  use: "check [-- etcd's flags]",
  short: 'Checks whether a cluster can migrate from etcd, and prints the steps',
  long: `Checks whether a cluster can migrate from etcd, and prints the steps for this cluster. It changes nothing.

It queries the running cluster, or reads a stopped member's files if --data-dir is given. Either way, it also checks
a member's configuration: the flags after --, the file of --config-file, and the ETCD_ variables.

It exits with 0 if the cluster is ready, 1 if something blocks the migration, and 2 if the check was incomplete.`,
  isExtension: true,
  flags: [
    text('data-dir', 'Read a stopped etcd member from this directory instead of querying the cluster'),
    text('wal-dir', "The member's WAL directory (default: from its configuration, or inside --data-dir)"),
    text('config-file', 'Check this etcd configuration file'),
    text('members', 'Require exactly these members (name=peer URL,...) and no lower quota, and print no steps'),
    text('etcd-version', 'Require that the members of etcd run this version, such as 3.5'),
    text('password-file', 'Read the password of --user from this file'),
  ],
  run: inSession(async (session) => (await import('./check.js')).check(session)),
};

const statefulSetCommand: Command = {
  use: "statefulset <name> [-- etcd's flags]",
  short: 'Prints the values with which the Helm chart takes over a StatefulSet of etcd',
  long: `Prints the values with which the Helm chart takes over a StatefulSet of etcd, or what stands in the way.

It changes nothing, and reads the objects of the namespace from standard input:

  kubectl get -o json sts,pod,pvc,svc,sa,cm,secret,pdb,netpol,cronjob,role,rolebinding,sc,pv,pc,runtimeclass |
    quoratectl migrate statefulset etcd > values.yaml

If a script or a configuration file sets up etcd, give the first pod's settings as flags after --.
The flags --old-values, --move-to and --return-to serve later steps. See docs/how-to/takeover.md.`,
  isExtension: true,
  flags: [
    text('image', "Quorate's image, with or without a tag, for the values"),
    text('etcd-version', "The version of etcd that the pods run, such as 3.5 (default: from their image's tag)"),
    text('old-values', 'Print the values with which this Helm release runs the StatefulSet instead'),
    text(
      'move-to',
      'Only check that no other Helm release has the StatefulSet, and that this name is free for the new one',
    ),
    text(
      'return-to',
      "Check that the old chart, as rendered in this file, can take the pods back, and print the release of Quorate's chart",
    ),
    text('old-statefulset', 'For --return-to, the file with the StatefulSet as it was before the move'),
    texts('accept', 'For --return-to, the fields that the old chart may change'),
  ],
  run: inSession(async (session) => (await import('./check.js')).checkStatefulSet(session)),
};

export const migrateCommand: Command = {
  use: 'migrate <subcommand>',
  short: 'Commands for migrating from etcd',
  group: groups.maintenance,
  isExtension: true,
  flags: [],
  commands: [checkCommand, finalizeCommand, statefulSetCommand],
};
