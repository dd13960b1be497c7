/** Splits a protobuf message into its fields, without knowing their types. */
import { MalformedError } from './tree.js';

/** A number for varints and fixed-width fields, and bytes for length-delimited fields. */
export type WireValue = bigint | Uint8Array;
/** The values of each field by its number, in order of first appearance. */
export type WireFields = ReadonlyMap<number, readonly WireValue[]>;

const wireType = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;

/** Parses a message into its raw fields. Throws `MalformedError` on invalid input. */
export function wireFieldsOf(bytes: Uint8Array): WireFields {
  let at = 0;
  const take = (length: number) => {
    if (length > bytes.length - at) throw new MalformedError('it ends in the middle of a field');
    at += length;
    return bytes.subarray(at - length, at);
  };
  const varint = () => {
    for (let [value, shift] = [0n, 0n]; shift < 70n; shift += 7n) {
      const [byte = 0] = take(1);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw new MalformedError('a number is too long');
  };
  const valueOfType = (type: number): WireValue => {
    if (type === wireType.varint) return BigInt.asIntN(64, varint());
    if (type === wireType.bytes) return take(Number(varint()));
    if (type !== wireType.fixed64 && type !== wireType.fixed32)
      throw new MalformedError('a field has an unknown wire type');
    return take(type === wireType.fixed64 ? 8 : 4).reduceRight((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
  };
  const fields = new Map<number, WireValue[]>();
  while (at < bytes.length) {
    const tag = varint();
    const number = Number(tag >> 3n);
    if (number === 0) throw new MalformedError('a field has the number 0');
    const values = fields.get(number) ?? [];
    values.push(valueOfType(Number(tag & 7n)));
    fields.set(number, values);
  }
  return fields;
}
