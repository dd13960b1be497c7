/** Checks required flags and argument counts, with the same usage errors as cobra. */
import { quote } from '../../base/text/go-text.js';
import { type Command, type CommandLine, type FlagValues, reportUsageError } from '../command-tree.js';

type Run = NonNullable<Command['run']>;

export interface Requirements {
  /** The required flags, sorted by name. */
  readonly flags?: readonly string[];
  /** The exact number of arguments. */
  readonly args?: number;
}

/** Wraps a command so that it runs only if its required flags and arguments are present. */
export function withRequirements(requirements: Requirements, run: Run): Run {
  return async (args, flags, output, line) => {
    const error = checkRequirements(requirements, args, line) ?? emptyFlagError(requirements, flags);
    return error === undefined ? run(args, flags, output, line) : reportUsageError(line.path, error, output);
  };
}

function checkRequirements(
  { flags = [], args }: Requirements,
  actual: readonly string[],
  line: CommandLine,
): string | undefined {
  if (args !== undefined && actual.length !== args) return `accepts ${args} arg(s), received ${actual.length}`;
  const missing = flags.filter((flag) => !line.given.has(flag));
  return missing.length === 0 ? undefined : `required flag(s) ${missing.map(quote).join(', ')} not set`;
}

/** An empty path usually comes from an unset variable, and would name the working directory. */
function emptyFlagError({ flags = [] }: Requirements, values: FlagValues): string | undefined {
  return flags.includes('data-dir') && values.get('data-dir') === '' ? '--data-dir is empty' : undefined;
}
