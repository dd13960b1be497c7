/**
 * The operations of all queues that one commit plans together.
 *
 * Additions share one revision, so that they keep their order. An item can also pass its ID to a successor that is
 * added by the transaction that completes it. etcd evaluates all conditions before the first operation, so the
 * successor would otherwise find the ID in use. It also rejects a deletion and a put of one key.
 */
import type { CallOptions, KeyRef, Namespace, Operation, Pair } from '../../client/index.js';

type IdRecord = KeyRef<string, unknown>;

/** What an addition has read, and the number of items that precede it in its transaction. */
export interface Basis {
  readonly revision: number;
  readonly record: Pair | undefined;
  readonly firstIndex: number;
  /** True if the same transaction completes the item that has the ID. */
  readonly inheritsId?: boolean;
}

interface Adding {
  readonly idRecord: IdRecord | undefined;
  read(options: CallOptions): Promise<Pick<Basis, 'revision' | 'record'>>;
  transaction(basis: Basis): Operation<{ readonly succeeded: boolean }>;
}

type Input = Adding | { readonly freed: IdRecord };

/** An item's name has three digits for its index. */
const indexMax = 999;

/** Adds an item. Its result is false if the ID is in use. */
export const addingItem = (keys: Namespace, adding: Adding): Operation<boolean> => derived(keys, adding);

/** Deletes the record of an ID, unless an addition of the same commit inherits it. */
export const freeingId = (keys: Namespace, freed: IdRecord): Operation<unknown> => derived(keys, { freed });

const derived = <Result>(keys: Namespace, input: Input) =>
  keys.derived<Input, Result>({
    group: 'queues',
    input,
    needsPath: false,
    plan: (inputs, attempt) => plan(inputs, attempt.deadline.remaining()),
  });

async function plan(inputs: readonly Input[], options: CallOptions) {
  const additions = inputs.filter((input) => 'read' in input);
  if (additions.length > indexMax + 1) throw new RangeError(`a transaction can add at most ${indexMax + 1} items`);
  const reads = await Promise.all(additions.map((it, at) => (at === 0 || it.idRecord ? it.read(options) : undefined)));
  const freed = new Set(inputs.flatMap((input) => ('freed' in input ? input.freed.id : [])));
  let count = 0;
  return inputs.map((input) => {
    if ('freed' in input) {
      const isInherited = additions.some(({ idRecord }) => idRecord?.id === input.freed.id);
      return { operations: isInherited ? [] : [input.freed.delete()], result: () => undefined };
    }
    const firstIndex = count++;
    const inheritsId = input.idRecord !== undefined && freed.has(input.idRecord.id);
    const basis = { revision: reads[0]?.revision ?? 0, record: reads[firstIndex]?.record, firstIndex, inheritsId };
    return {
      operations: [input.transaction(basis)],
      result: ([done]: readonly unknown[]) => (done as { readonly succeeded: boolean }).succeeded,
    };
  });
}
