/** `quoratectl compaction` */
import { kvService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { groups } from '../groups.js';
import { revisionOf } from '../ids.js';
import { inSession } from '../session.js';

export const compactionCommand: Command = {
  use: 'compaction [options] <revision>',
  short: 'Compacts the event history in etcd',
  group: groups.keyValue,
  flags: [bool('physical', "'true' to wait for compaction to physically remove all old revisions")],
  run: inSession(async (session) => {
    const revision = revisionOf(session.onlyArgument('compaction command needs 1 argument'));
    await session.call(kvService.compact, { revision, physical: session.isOn('physical') });
    session.print(`compacted revision ${revision}\n`);
  }),
};
