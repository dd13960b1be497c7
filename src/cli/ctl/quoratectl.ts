/** `quoratectl`, a client for Quorate and etcd. It has the commands, flags, output and exit codes of `etcdctl`. */

import { honorNohup } from '../../host/process/signals.js';
import { type Command, type Output, runCommand } from '../command-tree.js';
import { completionCommand, handleCompletion } from '../completion.js';
import { helpCommand } from '../help-command.js';
import { migrateCommand } from '../migrate/migrate.js';
import { reconcileCommand } from '../reconcile/reconcile.js';
import { standardOutput } from '../standard-output.js';
import { versionCommand } from '../version-command.js';
import { authCommand } from './access/auth.js';
import { roleCommand } from './access/role.js';
import { userCommand } from './access/user.js';
import { backupCommand } from './backup/backup.js';
import { checkCommand } from './check/check.js';
import { clientsCommand } from './clients/clients.js';
import { drainCommand, undrainCommand } from './clients/drain.js';
import { rebalanceCommand } from './clients/rebalance.js';
import { alarmCommand } from './cluster/alarm.js';
import { defragCommand } from './cluster/defrag.js';
import { downgradeCommand } from './cluster/downgrade.js';
import { endpointCommand } from './cluster/endpoint.js';
import { memberCommand } from './cluster/member.js';
import { moveLeaderCommand } from './cluster/move-leader.js';
import { snapshotCommand } from './cluster/snapshot.js';
import { electCommand } from './concurrency/elect.js';
import { lockCommand } from './concurrency/lock.js';
import { locksCommand } from './concurrency/locks.js';
import { queueCommand } from './concurrency/queue.js';
import { servicesCommand } from './concurrency/services.js';
import { configCommand } from './config/config.js';
import { contextCommand } from './context/context.js';
import { copyCommand, moveCommand } from './data/copy.js';
import { diffCommand } from './data/diff.js';
import { duCommand } from './data/du.js';
import { exportCommand } from './data/export.js';
import { historyCommand } from './data/history.js';
import { importCommand } from './data/import.js';
import { lsCommand } from './data/ls.js';
import { doctorCommand } from './diagnostics/doctor.js';
import { topCommand } from './diagnostics/top.js';
import { globalFlags, optionsCommand } from './global-flags.js';
import { groups } from './groups.js';
import { compactionCommand } from './kv/compaction.js';
import { delCommand } from './kv/del.js';
import { getCommand } from './kv/get.js';
import { putCommand } from './kv/put.js';
import { txnCommand } from './kv/txn.js';
import { leaseCommand } from './lease/lease.js';
import { makeMirrorCommand } from './mirror/make-mirror.js';
import { offlineArguments } from './offline-commands.js';
import { undoCommand } from './undo/undo.js';
import { watchCommand } from './watch/watch.js';

export const quoratectl: Command = {
  use: 'quoratectl',
  short: 'A simple command line client for etcd3.',
  helpLayout: {
    groups: Object.values(groups),
    footer: 'Use "quoratectl options" for a list of global command-line options (applies to all commands).',
  },
  flags: globalFlags,
  commands: [
    getCommand,
    putCommand,
    delCommand,
    txnCommand,
    compactionCommand,
    alarmCommand,
    defragCommand,
    endpointCommand,
    moveLeaderCommand,
    watchCommand,
    versionCommand('quoratectl', groups.utility),
    leaseCommand,
    // The dashboard's console has `memberCommand` too, but cannot reach each member as a drain must.
    { ...memberCommand, commands: [...(memberCommand.commands ?? []), drainCommand, undrainCommand] },
    snapshotCommand,
    makeMirrorCommand,
    lockCommand,
    electCommand,
    authCommand,
    userCommand,
    roleCommand,
    checkCommand,
    completionCommand('quoratectl', groups.utility),
    downgradeCommand,
    contextCommand,
    lsCommand,
    copyCommand,
    moveCommand,
    locksCommand,
    servicesCommand,
    queueCommand,
    exportCommand,
    importCommand,
    historyCommand,
    diffCommand,
    undoCommand,
    backupCommand,
    configCommand,
    doctorCommand,
    migrateCommand,
    reconcileCommand,
    topCommand,
    clientsCommand,
    rebalanceCommand,
    duCommand,
    optionsCommand,
    helpCommand('quoratectl', groups.utility),
  ],
};

export async function run(argv: readonly string[], output: Output): Promise<number> {
  return handleCompletion(quoratectl, argv, output) ?? runCommand(quoratectl, argv, output);
}

/** Returns the arguments for `quorateutl` if the command works on files. */
export const forUtility = (argv: readonly string[]) => offlineArguments(quoratectl, argv);

export async function main(argv: readonly string[]): Promise<void> {
  honorNohup('client');
  process.exitCode = await run(argv, standardOutput());
}
