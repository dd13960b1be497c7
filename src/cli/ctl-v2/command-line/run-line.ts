/** Finds the command that a command line names, and runs it. */

import type { Output } from '../../command-tree.js';
import { Failure as InputFailure } from '../../ctl/failure.js';
import { invokedName } from '../../version-command.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { Session } from '../session.js';
import { type Command, type Group, isGroup, type Program } from './command.js';
import { flagsFirst } from './flags-first.js';
import { commandHelp, groupHelp, helpFlag, programHelp, versionFlag } from './help.js';
import { type GivenFlags, readFlags } from './read-flags.js';

const helpWords = ['help', 'h'];

/** Runs a command line and returns its exit code. Unexpected errors are rethrown. */
export async function runLine(program: Program, argv: readonly string[], output: Output): Promise<number> {
  try {
    await new Dispatcher(program, output).start(argv);
    return 0;
  } catch (thrown) {
    // Passwords are read by code that is shared with the v3 commands.
    const cause = thrown instanceof InputFailure ? badArguments(thrown.message) : thrown;
    if (!(cause instanceof Failure)) throw cause;
    output.err(cause.message);
    return cause.exitCode;
  }
}

class Dispatcher {
  readonly #program: Program;
  readonly #output: Output;

  constructor(program: Program, output: Output) {
    this.#program = program;
    this.#output = output;
  }

  async start(argv: readonly string[]): Promise<void> {
    const { flags, commands, name, version } = this.#program;
    const help = programHelp(this.#program);
    const line = readFlags(argv, [...flags, helpFlag, versionFlag]);
    if (typeof line === 'string') throw this.#usageError('Incorrect Usage.', line, help);
    const { given, args } = line;
    if (given.has('help')) return this.#output.out(help);
    if (given.has('version')) return this.#output.out(`${invokedName(name)} version: ${version}\nAPI version: 2\n`);
    const [word, ...rest] = args;
    if (word === undefined) return this.#output.out(help);
    if (helpWords.includes(word)) return this.#showHelp(name, rest[0], commands, help);
    const command = findCommand(word, commands);
    return isGroup(command) ? this.#startGroup(command, rest, given) : this.#startCommand(name, command, rest, given);
  }

  async #startGroup(group: Group, words: readonly string[], globals: GivenFlags): Promise<void> {
    const fullName = `${this.#program.name} ${group.name}`;
    const help = groupHelp(this.#program, group);
    const line = readFlags(words, [helpFlag]);
    if (typeof line === 'string') throw this.#usageError('Incorrect Usage.', line, help);
    const [word, ...rest] = line.args;
    if (line.given.has('help') || word === undefined) return this.#output.out(help);
    if (helpWords.includes(word)) return this.#showHelp(fullName, rest[0], group.commands, help);
    return this.#startCommand(fullName, findCommand(word, group.commands), rest, globals);
  }

  async #startCommand(parent: string, command: Command, words: readonly string[], globals: GivenFlags): Promise<void> {
    const help = commandHelp(parent, command);
    const line = readFlags(flagsFirst(words, command), [...command.flags, helpFlag]);
    if (typeof line === 'string') throw this.#usageError('Incorrect Usage:', line, help);
    if (line.given.has('help')) return this.#output.out(help);
    const flags = [...this.#program.flags, ...command.flags];
    await command.run(new Session(line.args, flags, new Map([...globals, ...line.given]), this.#output));
  }

  /** Runs the `help` subcommand of the program or group whose full name is `parent`. */
  #showHelp(parent: string, word: string | undefined, commands: Program['commands'], help: string): void {
    if (word === undefined) return this.#output.out(help);
    const command = findCommand(word, commands);
    this.#output.out(isGroup(command) ? groupHelp(this.#program, command) : commandHelp(parent, command));
  }

  #usageError(introduction: string, reason: string, help: string): Failure {
    this.#output.out(`${introduction} ${reason}\n\n${help}`);
    return new Failure(`${reason}\n`, exitCode.badArguments);
  }
}

function findCommand<C extends Command | Group>(word: string, commands: readonly C[]): C {
  const command = commands.find(({ name }) => name === word);
  if (command === undefined) throw new Failure(`No help topic for '${word}'\n`, exitCode.unknownCommand);
  return command;
}
