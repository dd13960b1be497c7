/** Runs the commands of the section "JSON over HTTP" in `docs/tutorials/tour.md`, and compares their output with the printed one. */
import { equal, notEqual } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { masked } from './compare.js';

/** Ids and revisions depend on where the tour is taken. */
const plain = (output) => masked(output).replace(/"(\w*_id|\w*revision|raft_term|version)":"\d+"/g, '"$1":"any"');

/** Returns the number of commands. */
export async function takeTour(port) {
  const page = readFileSync(join(root, 'docs', 'tutorials', 'tour.md'), 'utf8');
  const [, section = ''] = page.split('## JSON over HTTP\n');
  const [, block = ''] = /^```\n(.*?)^```$/ms.exec(section) ?? [];
  const commands = block.split(/^\$ /m).slice(1);
  notEqual(commands.length, 0);
  for (const text of commands) {
    const [command, ...printed] = text.trimEnd().split('\n');
    const expected = printed.filter((line) => line !== '' && line !== '^C');
    const found = await outputOf(command.replace('localhost:2379', `127.0.0.1:${port}`), expected.length);
    equal(plain(found), plain(expected.join('\n')), command);
  }
  return commands.length;
}

/** A watch has no end, so the command is stopped after the given number of lines. */
async function outputOf(command, lines) {
  const onOutput = (child) => child.stdout.split('\n').length > lines && child.signal('SIGTERM');
  return (await run(['bash', '-c', `exec ${command}`], { onOutput })).stdout.trimEnd();
}
