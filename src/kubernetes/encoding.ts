/** Tells how kube-apiserver has stored a value. It is apart from the decoders, so that they are loaded only when needed. */

export type Encoding = 'protobuf' | 'json' | 'cbor' | 'encrypted';

/** A letter for each byte. That of CBOR is its "self-described" tag. */
export const prefixes = { protobuf: 'k8s\0', encrypted: 'k8s:enc:', cbor: '\xd9\xd9\xf7' } as const;

const startsWith = (value: Uint8Array, prefix: string): boolean =>
  [...prefix].every((char, at) => value[at] === char.charCodeAt(0));

const lenientDecoder = new TextDecoder();
const spaceBytesMax = 64;

/** Undefined if it is certainly no object of Kubernetes. JSON and CBOR may still turn out to be something else. */
export function encodingOf(value: Uint8Array): Encoding | undefined {
  for (const encoding of ['protobuf', 'encrypted', 'cbor'] as const)
    if (startsWith(value, prefixes[encoding])) return encoding;
  if (!lenientDecoder.decode(value.subarray(0, spaceBytesMax)).trimStart().startsWith('{')) return undefined;
  const text = lenientDecoder.decode(value);
  return text.includes('"apiVersion"') && text.includes('"kind"') ? 'json' : undefined;
}

/** Where kube-apiserver keeps Secrets, by default and in OpenShift. What is there is hidden even if it cannot be read. */
export const isSecretKey = (key: string): boolean => /^\/(registry|kubernetes\.io)\/secrets\//.test(key);
