// Proves: the programs accept every command and every flag value that a message, a help text or the dashboard suggests.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { parseDurationMs } from '../base/text/go-text.js';
import { readFlags, valueError } from './command-flags.js';
import { type Command, type CommandFlag, findCommand, flagsOf } from './command-tree.js';
import { quoratectl } from './ctl/quoratectl.js';
import { anyOption, optionNames } from './server/options.js';
import { quorateutl } from './utl/quorateutl.js';
import { valueHint } from './value-hints.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const programs: Readonly<Record<string, Command>> = { quoratectl, quorateutl };

/** The shipped source without its comments. The v2 commands have another syntax, and the rest is not ours to suggest. */
const sources = ['src', 'ui'].flatMap((folder) =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.tsx?$/.test(file) && !/\.test\.|fixtures|^(gen|sim)\b|ctl-v2|chinese/.test(file))
    .map((file) => ({
      file,
      text: readFileSync(join(root, folder, file), 'utf8').replace(/^\s*(\/\/|\/?\*).*$/gm, ''),
    })),
);

/** Returns the top-level arguments of the call whose parenthesis has just been opened. */
function argumentsAt(text: string, start: number): string[] {
  const found = [''];
  for (let at = start, depth = 0; depth >= 0; at++) {
    const char = text[at] as string;
    depth += Number('([{'.includes(char)) - Number(')]}'.includes(char));
    if (char === ',' && depth === 0) found.push('');
    else if (depth >= 0) found[found.length - 1] += char;
  }
  return found.map((each) => each.trim());
}

/** Each suggested command, as its words. Values that are computed become `1`. */
const commands = sources.flatMap(({ file, text }) =>
  [...text.matchAll(/(shellCommand\(\s*)?(['"`]|: |[Rr]un |[Uu]se |\$ | {2})(quorate[cu]tl [^'"`\n<>|;]*)/g)].map(
    (found) => {
      const [, call, before = '', line = ''] = found;
      const objects = call ? argumentsAt(text, found.index + call.length).filter((each) => each.startsWith('{')) : [];
      const names = objects
        .flatMap((each) => argumentsAt(each, 1))
        .flatMap((each) => /^'?([a-z-]+)'?(?::|$)/.exec(each)?.[1] ?? []);
      const words = line
        .replace(/\$?\{\w+\}/g, '1')
        .replace(/\S*\$.*|[.,)]( .*)?$/, '')
        .trim()
        .split(/ +/);
      return { file, words, names, isProse: !/['"`]/.test(before) };
    },
  ),
);

test('every suggested command exists, and has the flags that are given to it', () => {
  ok(commands.length > 100, `only ${commands.length} commands were found`);
  const problems = commands.flatMap(({ file, words: [name = '', ...argv], names, isProse }) => {
    const { path, words, firstArg } = findCommand(programs[name] as Command, argv);
    const flags = flagsOf(path);
    // A sentence may speak of the program itself, and a command that is passed on is not known here.
    if ((path.length === 1 && isProse) || firstArg?.startsWith('1\\')) return [];
    const read = readFlags(words, flags);
    const problem =
      firstArg !== undefined && path.at(-1)?.run === undefined
        ? `no command ${firstArg}`
        : typeof read === 'string' && !read.startsWith('flag needs an argument')
          ? read
          : names.find((each) => !flags.some((flag) => flag.name === each));
    return problem === undefined ? [] : [`${file}: ${name} ${argv.join(' ')}: ${problem}`];
  });
  deepEqual(problems, []);
});

const flagsIn = ({ flags, commands = [] }: Command): CommandFlag[] => [...flags, ...commands.flatMap(flagsIn)];

test('every suggested value is accepted, and a duration has its unit', () => {
  const ofTools = Object.values(programs).flatMap(flagsIn);
  const values = sources.flatMap(({ file, text }) =>
    [...text.matchAll(/(?<!setFlagsFromString\(.)--([a-z][a-z-]+)[= ](\d\w*)/g)].map(([, flag = '', value = '']) => ({
      file,
      flag,
      value,
    })),
  );
  ok(values.length > 5);
  const problems = values.filter(({ flag, value }) => {
    const ofServer = optionNames.map(anyOption).find((option) => option.flag === flag);
    // The retention is a string, in which a bare number would mean hours or revisions, depending on the mode.
    if (flag === 'auto-compaction-retention') return !(parseDurationMs(value) ?? 0);
    if (ofServer !== undefined) return !ofServer.type.parse(value, undefined).ok;
    return !ofTools.some((each) => each.name === flag && valueError(each, value) === undefined);
  });
  deepEqual(problems, []);
});

test('a size is converted only for a flag that counts bytes', () => {
  const ofServer = optionNames.map(anyOption).map((option) => ({ name: option.flag, help: option.about }));
  const converted = [...ofServer, ...Object.values(programs).flatMap(flagsIn)].filter(({ name }) =>
    valueHint('integer', name, '1MiB').endsWith(' is 1048576'),
  );
  ok(converted.some(({ name }) => name === 'quota-backend-bytes'));
  const others = converted.filter(({ name, help }) => !/\bbytes|ignored|^$/.test(help) && !name.endsWith('-bytes'));
  deepEqual(others, []);
  equal(valueHint('integer', 'quota-backend-bytes', '8GB').split(' ').at(-1), '8000000000');
  const inMegabytes = (size: string) => valueHint('integer', 'snapshot-send-rate-megabytes', size).split(' ').at(-1);
  deepEqual(['100MB', '2G', '10kB'].map(inMegabytes), ['100', '2000', '1']);
});
