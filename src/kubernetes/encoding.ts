/** Detects how kube-apiserver encoded a value. It is separate from the decoders, so that they can load lazily. */

export type Encoding = 'protobuf' | 'json' | 'cbor' | 'encrypted';

/** The magic prefix of each encoding, one character per byte. CBOR's is its "self-described" tag. */
export const prefixes = { protobuf: 'k8s\0', encrypted: 'k8s:enc:', cbor: '\xd9\xd9\xf7' } as const;

const startsWith = (value: Uint8Array, prefix: string): boolean =>
  [...prefix].every((char, at) => value[at] === char.charCodeAt(0));

const lenientDecoder = new TextDecoder();
const leadingWhitespaceBytesMax = 64;

/** Returns undefined if the value is not a Kubernetes object. A JSON or CBOR match may be a false positive. */
export function encodingOf(value: Uint8Array): Encoding | undefined {
  for (const encoding of ['protobuf', 'encrypted', 'cbor'] as const)
    if (startsWith(value, prefixes[encoding])) return encoding;
  if (!lenientDecoder.decode(value.subarray(0, leadingWhitespaceBytesMax)).trimStart().startsWith('{'))
    return undefined;
  const text = lenientDecoder.decode(value);
  return text.includes('"apiVersion"') && text.includes('"kind"') ? 'json' : undefined;
}

/** Whether a key is under the Secrets prefix of Kubernetes or OpenShift. Such values are hidden even if malformed. */
export const isSecretKey = (key: string): boolean => /^\/(registry|kubernetes\.io)\/secrets\//.test(key);
