/** Compares how command lines of both programs end. */
import { deepEqual } from 'node:assert/strict';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { kinds, programOf } from '../discovery/member.js';

/** Each line is a list of arguments. Exit codes and texts must be equal, after `plain` has removed what may differ. */
export async function endAlike(lines, plain = (text) => text) {
  const endOf = async (kind, line) => {
    const { code, stdout, stderr } = await run(commandOf(programOf(kind), ...line));
    // A hint follows etcd's own text.
    const said = stderr.replace(/^(\{|Hint: ).*\n/gm, '').trim();
    return [code, ...[stdout.trim(), said].map((text) => plain(text).replaceAll('quorate', 'etcd'))];
  };
  await Promise.all(
    lines.map(async (line) => {
      const [etcd, own] = await Promise.all(kinds.map((kind) => endOf(kind, line)));
      deepEqual(own, etcd, line.join(' '));
    }),
  );
  console.log(`  ${lines.length} command lines end alike`);
}
