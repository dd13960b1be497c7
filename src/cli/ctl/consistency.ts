/** The `--consistency` flag, which selects linearizable or serializable reads. */
import { quote } from '../../base/text/go-text.js';
import type { CommandFlag } from '../command-tree.js';
import { text } from '../flags.js';
import { badFeature } from './failure.js';

export const consistencyFlag: CommandFlag = {
  ...text('consistency', 'Linearizable(l) or Serializable(s)', 'l'),
  choices: ['l', 's'],
};

export function isSerializable(consistency = 'l'): boolean {
  if (consistency !== 'l' && consistency !== 's') throw badFeature(`unknown consistency flag ${quote(consistency)}`);
  return consistency === 's';
}
