/**
 * The browser's replacement for `src/cli/ctl/context/connection-flags.ts`. A suggested command gets the page's
 * connection flags, so it works in a shell. The console drops them when the command is pasted back.
 */
import type { AddConnectionFlags } from '../../src/cli/ctl/context/connection-flags';
import { connection } from '../api/access';
import { withConnection } from '../components/connection';

export const connectionFlagsOf = (): AddConnectionFlags => (command) =>
  withConnection(command, connection.value)
    .map(({ text }) => text)
    .join('');
