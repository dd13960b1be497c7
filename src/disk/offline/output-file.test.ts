// Proves: a named file always holds complete output, and pipes, devices and the targets of links stay as they are.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { type OutputOptions, writeOutput } from './output-file.js';

const home = fs.mkdtempSync(join(tmpdir(), 'quorate-output-'));
after(() => fs.rmSync(home, { recursive: true }));
const posix = { skip: process.platform === 'win32' };

function setUp() {
  const folder = fs.mkdtempSync(join(home, 'case-'));
  const path = join(folder, 'out');
  fs.writeFileSync(path, 'old');
  const holds = (content: string) =>
    deepEqual([fs.readdirSync(folder), fs.readFileSync(path, 'utf8')], [['out'], content]);
  return { folder, path, holds };
}

const save = (path: string, content: string, options?: OutputOptions) =>
  writeOutput(path, (file) => file.write(Buffer.from(content)), options);

const inChild = (code: string, path: string) =>
  spawn(process.execPath, [
    '--input-type=module',
    '-e',
    `import { writeOutput } from '${new URL('./output-file.js', import.meta.url)}'; await writeOutput(process.argv[1], ${code})`,
    path,
  ]);

test('overlapping writers do not mix, and one that fails changes nothing', async () => {
  const { path, holds } = setUp();
  await writeOutput(path, async (file) => {
    await file.write(Buffer.from('first '));
    await save(path, 'second');
    await rejects(writeOutput(path, (third) => third.write(Buffer.from('x')).then(() => Promise.reject(new Error()))));
    equal(fs.readFileSync(path, 'utf8'), 'second');
    await file.write(Buffer.from('writer'));
  });
  holds('first writer');
});

test('keepExisting also keeps a file that appears meanwhile', async () => {
  const { path, holds } = setUp();
  fs.rmSync(path);
  await rejects(
    writeOutput(path, () => save(path, 'theirs'), { keepExisting: true }),
    /already exists/,
  );
  holds('theirs');
});

test('a name that cannot be a file is rejected', async () => {
  const { folder, holds } = setUp();
  for (const path of ['', folder, `${join(folder, 'new')}/`, join(folder, 'no', 'file')])
    await rejects(save(path, 'x'));
  holds('old');
});

test('a link is replaced, and the older file that it leads to is kept', posix, async () => {
  const { folder, path, holds } = setUp();
  for (const [at, target] of [path, join(folder, 'missing'), join(folder, 'no', 'folder')].entries()) {
    const link = `${folder}.latest${at}`;
    fs.symlinkSync(target, link);
    await save(link, 'new');
    deepEqual([fs.lstatSync(link).isFile(), fs.readFileSync(link, 'utf8')], [true, 'new']);
    holds('old');
  }
});

test('the name of a descriptor leads to its file', { skip: process.platform !== 'linux' }, async () => {
  const { path, holds } = setUp();
  const descriptor = fs.openSync(path, 'w');
  await save(`/dev/fd/${descriptor}`, 'new').finally(() => fs.closeSync(descriptor));
  holds('new');
});

test('on request, links are followed, even to a file that does not exist yet', posix, async () => {
  const { folder, path, holds } = setUp();
  const [link, outer] = [`${folder}.link`, `${folder}.outer`];
  fs.symlinkSync(path, link);
  fs.symlinkSync(link.slice(home.length + 1), outer);
  await save(outer, 'one', { followLinks: true });
  holds('one');
  fs.rmSync(path);
  await save(outer, 'two', { followLinks: true });
  holds('two');
  ok(fs.lstatSync(link).isSymbolicLink() && fs.lstatSync(outer).isSymbolicLink());
});

test('a pipe and standard output receive the bytes', posix, async () => {
  const pipe = join(setUp().folder, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const content = 'x'.repeat(1 << 20);
  const [received] = await Promise.all([text(fs.createReadStream(pipe)), save(pipe, content, { keepExisting: true })]);
  ok(received === content && fs.statSync(pipe).isFIFO());
  const link = `${pipe}.stdout`;
  fs.symlinkSync('/dev/fd/1', link);
  ok((await text(inChild(`(file) => file.write(Buffer.alloc(1 << 20, 'x'))`, link).stdout)) === content);
});

test('an interrupted writer leaves nothing, and the next one cleans up after a killed one', posix, async () => {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGKILL'] as const) {
    const { path, holds } = setUp();
    const child = inChild(`() => new Promise(() => { setInterval(() => {}, 1000); console.log('open'); })`, path);
    await once(child.stdout, 'data');
    child.kill(signal);
    // A shell stops its script only if the command dies of the signal.
    deepEqual(await once(child, 'exit'), [null, signal]);
    if (signal === 'SIGKILL') await save(path, 'old');
    holds('old');
  }
});

test('a writer also ends on a signal whose default action is emulated, as in PID 1', posix, async () => {
  const { path, holds } = setUp();
  const emulate = `process.on('SIGTERM', Object.assign(() => {}, { isDefaultAction: true }))`;
  const child = inChild(`() => new Promise(() => { ${emulate}; setTimeout(() => {}, 5000); console.log(); })`, path);
  await once(child.stdout, 'data');
  child.kill('SIGTERM');
  deepEqual(await once(child, 'exit'), [null, 'SIGTERM']);
  holds('old');
});

test('a signal that arrives during the last synchronous step is not lost', posix, async () => {
  const module = new URL('./scratch-folder.js', import.meta.url);
  const program = `import { makeScratchFolder } from '${module}';
    const { remove } = makeScratchFolder(process.argv[1]);
    process.kill(process.pid, 'SIGTERM');
    remove();`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program, setUp().folder]);
  deepEqual(await once(child, 'exit'), [null, 'SIGTERM']);
});
