/**
 * Reads integers by the rules of Go's `protojson`. A number may have a fraction or an exponent if its value is
 * integral: `1.50e2` is 150.
 */
import type { FieldKind } from './message-schema.js';

const ranges = {
  int64: { min: -(2n ** 63n), max: 2n ** 63n - 1n },
  uint64: { min: 0n, max: 2n ** 64n - 1n },
  uint32: { min: 0n, max: 2n ** 32n - 1n },
  enum: { min: -(2n ** 31n), max: 2n ** 31n - 1n },
} as const satisfies Partial<Record<FieldKind, { readonly min: bigint; readonly max: bigint }>>;
export type IntegerKind = keyof typeof ranges;

/** Integers with up to this many digits are exact as numbers, and in the range of their kind. */
export const exactDigitsOf = (kind: IntegerKind): number => (kind === 'enum' || kind === 'uint32' ? 9 : 15);

/** As lenient as Go is for quoted numbers: the exponent may lack digits, and other text may follow the number. */
const numberPattern = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE](?=[\s\S])((?:[-+](?=[\s\S]))?\d*))?(?![-+._a-zA-Z0-9])/;
const exponentMax = 2 ** 31;
/** The largest integer has this many digits. */
const digitsMax = 20;

/** Returns undefined if the text is not an integer, or is out of range for `kind`. */
export function parseInteger(text: string, kind: IntegerKind): bigint | undefined {
  const [, sign = '', intPart = '', fraction = '', exponent = ''] = numberPattern.exec(text) ?? [];
  const digits =
    intPart === '' ? undefined : applyExponent(intPart === '0' ? '' : intPart, fraction.replace(/0+$/, ''), exponent);
  if (digits === undefined) return undefined;
  const value = sign === '-' ? -BigInt(digits) : BigInt(digits);
  const { min, max } = ranges[kind];
  return value >= min && value <= max ? value : undefined;
}

/** The digits of `intPart.fraction` times ten to the power of `exponent`; undefined if that is not an integer. */
function applyExponent(intPart: string, fraction: string, exponent: string): string | undefined {
  if (intPart === '' && fraction === '') return '0';
  const places = exponent === '' ? 0 : /\d$/.test(exponent) ? Number(exponent) : Number.NaN;
  if (Number.isNaN(places) || Math.abs(places) > exponentMax) return undefined;
  if (places >= 0) {
    const isShort = intPart.length + places <= digitsMax;
    return isShort && fraction.length <= places ? `${intPart}${fraction.padEnd(places, '0')}` : undefined;
  }
  const end = intPart.length + places;
  return fraction === '' && end >= 0 && /^0*$/.test(intPart.slice(end)) ? intPart.slice(0, end) : undefined;
}
