/**
 * Finds the problems in a suite's output. They are repeated at the end of the run, because people only read the end of
 * a long log.
 */
import { createInterface } from 'node:readline';

/** Matches the first line of a problem. The more deeply indented lines after it belong to it. */
const tells = /\b(WRONG|FAILED|DIFFERENCE|differs)\b|Error\b|^(panic|fatal error):/;
const depthOf = (line) => line.search(/\S|$/);
/** Number of last lines to show for a program that fails without reporting a problem. */
const tailLines = 6;

/**
 * Passes each line of a child's output to `say`. The child's `stdout` and `stderr` must be pipes.
 *
 * Resolves when the child has ended and all its output has been passed on. The result says how it ended, and lists the
 * lines that report problems.
 */
export function follow(child, say = console.log) {
  const problems = [];
  const tail = [];
  for (const stream of [child.stdout, child.stderr]) {
    let depth = Number.POSITIVE_INFINITY;
    createInterface({ input: stream }).on('line', (line) => {
      say(line);
      if (tells.test(line)) depth = Math.min(depth, depthOf(line));
      else if (depthOf(line) <= depth) depth = Number.POSITIVE_INFINITY;
      if (depth < Number.POSITIVE_INFINITY) problems.push(line);
      if (line !== '') tail.push(line);
      if (tail.length > tailLines) tail.shift();
    });
  }
  return new Promise((resolve) => {
    const ended = (code, signal) => resolve({ code, signal, problems: problems.length > 0 ? problems : tail });
    child.on('error', (error) => resolve({ code: 1, signal: null, problems: [String(error)] }));
    child.on('close', ended);
    // Processes that the child has left behind may keep its pipes open. If this process stood still meanwhile, it first
    // reads what the pipes hold.
    child.on('exit', (code, signal) => setTimeout(() => setImmediate(ended, code, signal), 5000).unref());
  });
}
