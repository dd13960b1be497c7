/** Runs the commands of the section "JSON over HTTP" in `docs/tutorials/tour.md`, and compares their output with the printed one. */
import { equal, notEqual } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../tools/run.js';
import { masked } from './compare.js';

const patienceMs = 300_000;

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
function outputOf(command, lines) {
  return new Promise((resolve, reject) => {
    const child = spawn('bash', ['-c', `exec ${command}`], { timeout: patienceMs });
    let output = '';
    child.stdout.on('data', (chunk) => {
      output += chunk;
      if (output.split('\n').length > lines) child.kill();
    });
    child.on('error', reject);
    child.on('close', () => resolve(output.trimEnd()));
  });
}
