/** Compares how command lines of both programs end. */
import { deepEqual } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { goProgram } from '../../harness/programs.js';
import { kinds, quorate } from '../discovery/member.js';

const run = promisify(execFile);

export const commandOf = (kind, args) =>
  kind === 'etcd' ? [goProgram('cluster/discovery'), args] : [process.execPath, [quorate, ...args]];

/** Each line is a list of arguments. Exit codes and texts must be equal, after `plain` has removed what may differ. */
export async function endAlike(lines, plain = (text) => text) {
  const endOf = async (kind, line) => {
    const [command, args] = commandOf(kind, line);
    const { code = 0, stdout, stderr } = await run(command, args).catch((cause) => cause);
    const said = stderr.replace(/^\{.*\n/gm, '').trim();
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
