/** Checks required flags and argument counts, with the same usage errors as cobra. */
import { quote } from '../../base/go-text.js';
import { type Command, type CommandLine, reportUsageError } from '../command-tree.js';

type Run = NonNullable<Command['run']>;

/** The flags and arguments that a command requires. */
export interface Requirements {
  /** The required flags, sorted by name. */
  readonly flags?: readonly string[];
  /** The exact number of arguments. */
  readonly args?: number;
}

/** Wraps a command so that it runs only if its required flags and arguments are present. */
export function withRequirements(demands: Requirements, run: Run): Run {
  return async (args, flags, output, line) => {
    const refusal = refusalOf(demands, args, line);
    return refusal === undefined ? run(args, flags, output, line) : reportUsageError(line.path, refusal, output);
  };
}

function refusalOf(
  { flags = [], args }: Requirements,
  given: readonly string[],
  line: CommandLine,
): string | undefined {
  if (args !== undefined && given.length !== args) return `accepts ${args} arg(s), received ${given.length}`;
  const missing = flags.filter((flag) => !line.given.has(flag));
  return missing.length === 0 ? undefined : `required flag(s) ${missing.map(quote).join(', ')} not set`;
}
