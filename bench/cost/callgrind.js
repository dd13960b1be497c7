// @ts-check
/** Runs a member under Callgrind, and reads what it has counted. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

/**
 * @typedef {object} Profile
 * @property {number} instructions Of all threads, outside the kernel.
 * @property {number} compiling The part that V8's optimizing compilers took.
 * @property {number} collecting The part that the garbage collector took.
 * @property {number} systemCalls
 * @property {Record<string, number>} functions Each function's own instructions, with those of the functions inlined into it.
 */

/** @type {(isCounting: boolean) => string[]} */
export const callgrind = (isCounting) => [
  ...[
    'valgrind',
    '--tool=callgrind',
    '--callgrind-out-file=counts',
    '--dump-before=uv_uptime',
    '--collect-systime=yes',
  ],
  ...['--compress-strings=no', '--vgdb-prefix=./vgdb', `--instr-atstart=${isCounting ? 'yes' : 'no'}`],
];

/** A warm-up runs several times faster before this. */
export function startCounting(/** @type {string} */ dir) {
  execFileSync('vgdb', ['--vgdb-prefix=./vgdb', 'instrumentation', 'on'], { cwd: dir, stdio: 'pipe' });
}

const compilerEntry = /^v8::internal::Compiler::CompileOptimized(OSR)?\([^']*$/;
const collectorEntry = /^v8::internal::(Heap::CollectGarbage|IncrementalMarking::Step)\([^')]*\)$/;
const compilerPart = /v8::internal::(compiler::|maglev::|Zone|Assembler|MacroAssembler)/;

/** @type {(path: string, codeMapPath: string) => Profile} */
export function readProfile(path, codeMapPath) {
  const nameOf = codeNames(codeMapPath);
  /** @type {Profile} */
  const profile = { instructions: 0, compiling: 0, collecting: 0, systemCalls: 0, functions: {} };
  let [name, callee, isCall] = ['', '', false];
  for (const line of readFileSync(path, 'utf8').split('\n')) {
    if (line.startsWith('fn=')) name = nameOf(line.slice(3));
    else if (line.startsWith('cfn=')) callee = line.slice(4);
    else if (line.startsWith('calls=')) isCall = true;
    else if (/^[\d+*-]/.test(line)) {
      const [, instructions = 0, systemCalls = 0] = line.split(' ').map(Number);
      if (!isCall) {
        profile.instructions += instructions;
        profile.systemCalls += systemCalls;
        profile.functions[name] = (profile.functions[name] ?? 0) + instructions;
      } else if (compilerEntry.test(callee)) profile.compiling += instructions;
      else if (collectorEntry.test(callee)) profile.collecting += instructions;
      isCall = false;
    }
  }
  return profile;
}

/** Callgrind knows compiled JavaScript only by its address. V8 lists the names with `--perf-basic-prof`. */
function codeNames(/** @type {string} */ path) {
  const listing = existsSync(path) ? readFileSync(path, 'utf8') : '';
  const codes = [...listing.matchAll(/^(\w+) (\w+) JS:[\^+*]'?(.*) (\S+?)(?::\d+)*$/gm)].map(
    ([, start = '', size = '', name, file]) => ({
      start: Number.parseInt(start, 16),
      size: Number.parseInt(size, 16),
      name: `${name || '(anonymous)'} in ${file?.startsWith('node:') ? file : file?.split('/').at(-1)}`,
    }),
  );
  return (/** @type {string} */ symbol) => {
    if (compilerPart.test(symbol)) return "(V8's compilers)";
    if (!symbol.startsWith('0x')) return shortName(symbol);
    const address = Number.parseInt(symbol, 16);
    return codes.findLast(({ start, size }) => address >= start && address < start + size)?.name ?? '(unnamed code)';
  };
}

/** Drops the templates, the parameters and the return type of a C++ function. */
function shortName(/** @type {string} */ symbol) {
  let name = symbol.replaceAll('(anonymous namespace)::', '');
  while (/<[^<>]*>/.test(name)) name = name.replace(/<[^<>]*>/g, '');
  return name.replace(/['(].*/, '').replace(/^.* (?=\S+::)/, '');
}
