/** `quoratectl downgrade` */

import { DowngradeRequestDowngradeAction, DowngradeResponse, maintenanceService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { limitArguments } from '../argument-limit.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { messageFormats } from '../printable.js';
import { inSession, type Session } from '../session.js';

type Name = 'validate' | 'enable' | 'cancel';

const actions = {
  validate: DowngradeRequestDowngradeAction.VALIDATE,
  enable: DowngradeRequestDowngradeAction.ENABLE,
  cancel: DowngradeRequestDowngradeAction.CANCEL,
} as const;

function targetVersion({ args }: Session): string {
  const [version] = args;
  if (version === undefined) throw badArguments('TARGET_VERSION not provided');
  if (args.length > 1) throw badArguments('too many arguments');
  if (version === '') throw badArguments('target version not provided');
  return version;
}

const command = (name: Name, short: string): Command => ({
  use: name === 'cancel' ? name : `${name} <TARGET_VERSION>`,
  short,
  flags: [],
  run: inSession(async (session) => {
    if (name === 'cancel') limitArguments('downgrade cancel', session.args, 0);
    const version = name === 'cancel' ? '' : targetVersion(session);
    const response = await session.call(maintenanceService.downgrade, { action: actions[name], version });
    session.show({
      simple: () => `Downgrade ${name} success, cluster version ${response.version}\n`,
      ...messageFormats(DowngradeResponse, response),
    });
  }),
});

export const downgradeCommand: Command = {
  use: 'downgrade <TARGET_VERSION>',
  short: 'Downgrade related commands. Use `quoratectl downgrade --help` to see subcommands',
  long: 'Downgrade related commands',
  group: groups.maintenance,
  flags: [],
  commands: [
    command('validate', 'Validate downgrade capability before starting downgrade'),
    command('enable', 'Start a downgrade action to cluster'),
    command('cancel', 'Cancel the ongoing downgrade action to cluster'),
  ],
};
