/** References to indexed records, whose writes change the indexes in the same transaction. */
import { derivedOperation } from '../commit/derived-operation.js';
import type { PendingPut } from '../kv/expiring-put.js';
import { idOf, type Key, type KeyRange } from '../kv/keys.js';
import { KeyRef, type Operation, RangeRef } from '../kv/operation.js';
import type { DeleteOptions } from '../kv/requests.js';
import type { Space } from '../kv/space.js';
import type { IndexLayout } from './layout.js';
import { planWrites, type RecordWrite } from './record-writes.js';

/** The group is named after the prefix, because a program may open one collection several times. */
const indexed = <Result>(input: RecordWrite & { readonly operation: Operation<Result> }): Operation<Result> =>
  derivedOperation(
    { group: `records ${idOf(input.layout.records.within)}`, input, needsPath: true, plan: planWrites },
    input.operation,
  );

export class IndexedKeyRef<Written, Read> extends KeyRef<Written, Read> {
  readonly #target: Omit<RecordWrite, 'operation'>;

  constructor(space: Space<Written, Read>, key: Key, layout: IndexLayout<Read>) {
    super(space, key);
    this.#target = { layout: layout as IndexLayout<unknown>, keys: key };
  }

  override putting(put: PendingPut) {
    return indexed({ ...this.#target, put, operation: super.putting(put) });
  }

  override delete(options?: DeleteOptions) {
    return indexed({ ...this.#target, operation: super.delete(options) });
  }
}

export class IndexedRangeRef<Written, Read> extends RangeRef<Written, Read> {
  readonly #target: Omit<RecordWrite, 'operation'>;

  constructor(space: Space<Written, Read>, range: KeyRange, layout: IndexLayout<Read>) {
    super(space, range);
    this.#target = { layout: layout as IndexLayout<unknown>, keys: range };
  }

  override delete(options?: DeleteOptions) {
    return indexed({ ...this.#target, operation: super.delete(options) });
  }
}
