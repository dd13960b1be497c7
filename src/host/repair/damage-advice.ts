/** What an operator can do about damage that the process does not repair. */
import { dirname } from 'node:path';
import { shellWord } from '../../base/shell-word.js';
import type { RepairDirectory } from '../../member/repair/directory.js';
import { damageAdvice } from '../../wire/wal/open.js';

/** `autoRepair` is the flag. `--force-new-cluster` turns repairs off too, but then the peers are lost. */
export function adviceFor(directory: RepairDirectory, autoRepair: boolean): string {
  if (directory.canRepair) return 'start this member again; the next start repairs it from its peers';
  const hasPeers = (directory.identity?.members.length ?? 0) > 1;
  if (hasPeers && !autoRepair)
    return 'start without --auto-repair=false, and this member repairs itself from its peers; see docs/how-to/recovery.md';
  return adviceWithoutRepair(directory);
}

export function adviceWithoutRepair({ options: { memberFolder, walDir } }: RepairDirectory): string {
  const place = `--data-dir ${shellWord(dirname(memberFolder))}${walDir && ` --wal-dir ${shellWord(walDir)}`}`;
  const rescue = `quorateutl snapshot save rescued.db ${place} --despite-damage`;
  return `${damageAdvice}, or save what can still be read with \`${rescue}\`; see docs/how-to/recovery.md`;
}
