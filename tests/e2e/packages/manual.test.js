// Proves: in a new project with the packages installed, each TypeScript example of the manual compiles under `strict`, runs,
// and prints what its comments say. The first ones that a reader meets need only the settings of `tsc --init`.
// The client's guides run in a project that has only the package that their own commands install.
// The examples of the last release's manual still work too.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { server, testCa } from '../../../dist/net/fixtures/tls-files.js';
import { blocksOf, pages } from '../../../tools/docs/code-blocks.js';
import { client } from '../../../tools/pack/packages.js';
import { freePort, startMember } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { lastRelease } from '../../harness/releases.js';
import { tempDir } from '../../harness/scope.js';
import { env, newProject, npmInstall, pack } from './project.js';

/** @import { Scope } from '../../harness/scope.js' */
/** @typedef {{ place: string, code: string }} Example */

const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const libraries = [`@types/node@${devDependencies['@types/node']}`, '@grpc/grpc-js@1', 'etcd3@1.1.2', 'zod@4'];
const tsc = [process.execPath, join(root, 'node_modules', 'typescript', 'bin', 'tsc')];
const clientPage = 'docs/how-to/client.md';
/** The guides say that their examples assume this client. */
const preamble = (name) => `import { connect } from '${name}';\nawait using etcd = connect('http://127.0.0.1:2379');\n`;

const file = { after };
const archives = await pack(file);
const fullProject = { cwd: newProject(file, archives), entry: 'quorate/client' };
const clientProject = { cwd: tempDir(file), entry: 'quorate-client' };
const projectOf = (page) => ([client.readme, ...client.pages].includes(page) ? clientProject : fullProject);

before(async () => {
  const { code } = blocksOf(clientPage).find(({ language }) => language === 'sh');
  const commands = code.replace('PATH_OF_CLONE/dist', dirname(archives['quorate-client']));
  writeFileSync(join(clientProject.cwd, 'package.json'), JSON.stringify({ name: 'user' }));
  await outputOf(['sh', '-ec', commands], { cwd: clientProject.cwd, env: { ...env, npm_config_audit: 'false' } });
  await outputOf(['npm', 'pkg', 'set', 'type=module'], { cwd: fullProject.cwd, env });
  for (const { cwd } of [fullProject, clientProject]) await addTools(cwd);
});

async function addTools(cwd) {
  await outputOf([...npmInstall, ...libraries], { cwd, env });
  await outputOf([...tsc, '--init'], { cwd, env });
  for (const [name, pem] of Object.entries({
    'ca.crt': testCa.cert,
    'server.crt': server.cert,
    'server.key': server.key,
  }))
    writeFileSync(join(cwd, name), pem);
}

/** @type {(page: string) => Example[]} */
const examplesOf = (page) => blocksOf(page).filter(({ language }) => language === 'ts');
/** @type {(example: Example) => string} */
const nameOf = ({ place }) => place.replace(/\W/g, '-');

test('the first examples work with the settings of tsc --init', async (t) => {
  for (const page of ['README.md', clientPage]) await checkExamples(t, [examplesOf(page)[0]], {}, projectOf(page));
});

// The generated references show declarations, and abridged excerpts from doc comments.
for (const page of pages.filter((each) => !each.endsWith('-reference.md') && examplesOf(each).length > 0)) {
  test(`${page}, with the settings that the client's page gives`, (t) => {
    const settings = blocksOf(clientPage).find(({ language }) => language === 'json');
    ok(settings);
    return checkExamples(
      t,
      examplesOf(page),
      { ...JSON.parse(settings.code).compilerOptions, strict: true },
      projectOf(page),
    );
  });
}

test("the last release's examples that have since been changed or removed", async (t) => {
  const git = (...args) => outputOf(['git', ...args], { cwd: root });
  const blocksAt = async (page) => blocksOf(page, await git('show', `${lastRelease.commit}:${page}`));
  const names = (await git('ls-tree', '-r', '--name-only', lastRelease.commit)).split('\n');
  const released = [];
  for (const page of names.filter((name) => /^((docs|examples|deploy)\/.*|[^/]*)(?<!-reference)\.md$/.test(name)))
    released.push(...(await blocksAt(page)).filter(({ language }) => language === 'ts'));
  ok(released.length > 0);
  const current = new Set(
    pages
      .filter((page) => !page.endsWith('-reference.md'))
      .flatMap(examplesOf)
      .map(({ code }) => code),
  );
  const gone = released.filter(({ code }) => !current.has(code));
  t.diagnostic(`${gone.length} of ${released.length} examples`);
  const settings = (await blocksAt(clientPage)).find(({ language }) => language === 'json');
  // The first example always runs, because tsc rejects an empty list of files.
  const examples = [...new Set([released[0], ...gone])];
  const compilerOptions = { ...JSON.parse(settings.code).compilerOptions, strict: true };
  // The classes of the two packages differ, so the preamble must import from the same one as the example.
  const byProject = Map.groupBy(examples, ({ code }) =>
    code.includes("'quorate-client") && !/from 'quorate['/]/.test(code) ? clientProject : fullProject,
  );
  for (const [project, some] of byProject) await checkExamples(t, some, compilerOptions, project);
});

/**
 * Compiles the examples, and runs each against a member without keys. Only their ports are changed.
 *
 * @param {Scope} t
 * @param {Example[]} examples
 * @param {object} compilerOptions Added to those of `tsc --init`.
 */
async function checkExamples(t, examples, compilerOptions, { cwd, entry } = fullProject) {
  const member = await startMember(t);
  const ports = new Map([['2379', new URL(member.url).port]]);
  for (const port of ['2380', '2382', '2384']) ports.set(port, String(await freePort()));
  const files = examples.map((example) => {
    const whole = example.code.includes('import { connect }') ? example.code : preamble(entry) + example.code;
    const name = `${nameOf(example)}.ts`;
    writeFileSync(
      join(cwd, name),
      whole.replace(/(?<=127\.0\.0\.1:)\d+/g, (port) => ports.get(port) ?? port),
    );
    return name;
  });
  writeFileSync(join(cwd, 'examples.json'), JSON.stringify({ extends: './tsconfig.json', compilerOptions, files }));
  const compiled = await run([...tsc, '-p', 'examples.json'], { cwd, env });
  equal(compiled.code, 0, compiled.stdout);

  const etcd = member.connect();
  for (const example of examples) {
    await etcd.delete({ prefix: '' });
    const printed = (await outputOf([process.execPath, `${nameOf(example)}.js`], { cwd, env })).split('\n');
    const expected = [...example.code.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)].map(([, line]) => line);
    deepEqual(
      expected.filter((line) => !printed.includes(line)),
      [],
      `${example.place} printed:\n${printed.join('\n')}`,
    );
  }
}
