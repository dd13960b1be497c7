import { visibleText } from '../../base/text/visible-text.js';
import type { IndexValue } from './layout.js';

/** Two records have, or would have, the same value in a unique index. A write that throws this was not applied. */
export class UniqueIndexError extends Error {
  override readonly name = 'UniqueIndexError';

  constructor(
    readonly index: string,
    readonly value: IndexValue,
    /** The key of the record that already has the value. */
    readonly key: string,
  ) {
    super(visibleText(`index '${index}' is unique, and '${key}' already has the value ${JSON.stringify(value)}`));
  }
}
