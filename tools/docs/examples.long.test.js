// Proves: the `console` blocks of the reference print what they show, and all scripts and programs in the manual parse.
// The suite `examples` compiles and runs its TypeScript.
import { equal, match, ok } from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { transformSync } from 'esbuild';
import { startTestedMember } from '../../dist/host/fixtures/member.js';
import { root } from '../run.js';
import { blocksOf, pages, sessionOf } from './code-blocks.js';

const folder = mkdtempSync(join(root, 'dist', 'manual-'));
after(() => rmSync(folder, { recursive: true }));

/** Runs a command to its end, or until it has printed `lines` lines. */
async function outputOf(command, env, lines) {
  const script = `exec 2>&1; quoratectl() { "$NODE" "$ROOT/bin/quoratectl.js" "$@"; }; ${command}`;
  const child = spawn('bash', ['-c', script], {
    env,
    cwd: folder,
    detached: true,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text) => {
    const hadEnough = output.split('\n').length > lines;
    output += text;
    if (!hadEnough && output.split('\n').length > lines) process.kill(-child.pid);
  });
  await once(child, 'close');
  return output.trimEnd();
}

/** In a page, `...` stands for anything within a line. */
const patternOf = (lines) => {
  const literal = (text) => text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  return new RegExp(`^${lines.join('\n').split('...').map(literal).join('.*')}$`);
};

// The blocks of a page run in order, on one new member. `^C` ends a command, and `NAME=` sets a variable for later ones.
for (const page of pages.filter((each) => each.startsWith('docs/reference/'))) {
  const steps = blocksOf(page).flatMap(({ language, code }) => (language === 'console' ? sessionOf(code) : []));
  if (steps.length === 0) continue;
  test(`the sessions of ${page}`, { timeout: 300_000 }, async (t) => {
    const member = await startTestedMember();
    t.after(() => member.close());
    const { host } = new URL(member.clientUrl);
    const env = { PATH: process.env.PATH, NODE: process.execPath, ROOT: root, QUORATECTL_ENDPOINTS: host };
    for (const { command, output } of steps) {
      const local = command.replaceAll('localhost:2379', host);
      const variable = /^([A-Z_]+)=\$\(/.exec(command)?.[1];
      const shown = output.filter((line) => line !== '^C');
      if (variable !== undefined) env[variable] = await outputOf(`${local}; echo "$${variable}"`, env, Infinity);
      else match(await outputOf(local, env, shown.length < output.length ? shown.length : Infinity), patternOf(shown));
    }
  });
}

const blocks = pages.flatMap((page) => blocksOf(page));
const inLanguage = (...languages) => blocks.filter(({ language }) => languages.includes(language));

test('shell blocks are valid scripts', () => {
  for (const { place, code } of inLanguage('sh', 'bash').filter((block) => !block.code.startsWith('$ ')))
    equal(spawnSync('bash', ['-n'], { input: code, encoding: 'utf8' }).stderr, '', place);
});

test('JavaScript and TypeScript blocks parse, and import only names that we export', async () => {
  for (const { place, language, code } of inLanguage('js', 'ts')) {
    // The generated references show the compiler's declarations, and abridged excerpts from doc comments.
    if (!place.includes('-reference.md')) transformSync(code, { loader: language, sourcefile: place });
    for (const [, names, entry] of code.matchAll(/^import \{([^}]*)\} from '(quorate(?:\/\w+)?)'/gm)) {
      const exported = await import(entry);
      for (const name of names.split(',').map((each) => each.trim()))
        ok(name === '' || name.startsWith('type ') || name.split(' ')[0] in exported, `${place}: ${name}`);
    }
  }
});
