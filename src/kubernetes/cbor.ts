/**
 * Decodes CBOR as kube-apiserver writes custom resources with the feature gate `CBORServingAndStorage`. It writes
 * strings as byte strings, and marks real bytes with a tag.
 */
import { type DecodeOptions, decode } from 'cborg';
import { errorText } from '../base/error-text.js';
import { tryDecodeUtf8 } from '../base/text/go-text.js';
import { base64Of, depthMax, MalformedError, type Tree } from './tree.js';

const selfDescribedTag = 55799;
const base64Tag = 22;

const options: DecodeOptions = {
  // The names of fields are byte strings too, which only a `Map` can hold.
  useMaps: true,
  coerceUndefinedToNull: true,
  tags: {
    [selfDescribedTag]: (content) => content(),
    [base64Tag]: (content) => {
      const item = content();
      return item instanceof Uint8Array ? base64Of(item) : item;
    },
  },
};

/** Decodes one CBOR item. Throws `MalformedError` on invalid input. */
export function decodeCbor(bytes: Uint8Array): Tree {
  try {
    return treeOf(decode(bytes, options), 0);
  } catch (cause) {
    // This includes the stack overflow that a deeply nested item causes in the library.
    throw new MalformedError(errorText(cause));
  }
}

function treeOf(item: unknown, depth: number): Tree {
  if (depth > depthMax) throw new Error('it is nested too deeply');
  if (item instanceof Uint8Array) return tryDecodeUtf8(item) ?? base64Of(item);
  const child = (each: unknown) => treeOf(each, depth + 1);
  if (Array.isArray(item)) return item.map(child);
  if (!(item instanceof Map)) return item as Tree;
  return Object.fromEntries(Array.from(item, ([key, value]) => [nameOf(child(key)), child(value)]));
}

function nameOf(key: Tree): string {
  if (typeof key !== 'string') throw new Error('a name is no string');
  return key;
}
