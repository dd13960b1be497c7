/** What `cp`, `mv` and `import` say about the keys that they may not change. `bulk/protection.ts` has the rules. */
import { bool } from '../flags.js';

export const forceLeasedFlag = bool(
  'force-leased',
  'also move or overwrite keys that have a lease now, except those of locks',
);

export const leasedAdvice = `A running client owns such a key, and may use it as a lock. Stop the client, or add --${forceLeasedFlag.name}.`;

export const keyLinesMax = 20;

/** An indented list. `count` may include lines that the caller has not kept. */
export const keyLines = (lines: readonly string[], count = lines.length): string =>
  [...lines.slice(0, keyLinesMax), ...(count > keyLinesMax ? [`and ${count - keyLinesMax} more`] : [])]
    .map((line) => `  ${line}\n`)
    .join('');
