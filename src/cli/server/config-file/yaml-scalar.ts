/**
 * Resolves unquoted YAML scalars as Go's library does. It follows YAML 1.1 without base 60, plus Go's number syntax:
 * `falsePattern` is false, `010` is 8, and `10_000`, `0x10` and `0b11` are numbers.
 */

/** A scalar value. Integers that are too large for a `number` are `bigint`s. */
export type Scalar = string | number | bigint | boolean | null;

const truePattern = /^(?:y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON)$/;
const falsePattern = /^(?:n|N|no|No|NO|false|False|FALSE|off|Off|OFF)$/;
const nullPattern = /^(?:|~|null|Null|NULL)$/;
const infinite = /^[-+]?\.(?:inf|Inf|INF)$/;
const notANumber = /^\.(?:nan|NaN|NAN)$/;
const integer = /^([-+]?)(?:(0x[0-9a-f]+|0o[0-7]+|0b[01]+|[1-9][0-9]*|0)|0([0-7]+))$/i;
const float = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:e[-+]?[0-9]+)?$/i;
/** A float with a leading dot, in which underscores are allowed only between digits. */
const fraction = /^\.[0-9]+(?:_[0-9]+)*(?:e[-+]?[0-9]+(?:_[0-9]+)*)?$/i;

export function plainScalar(text: string): Scalar {
  if (nullPattern.test(text)) return null;
  if (truePattern.test(text) || falsePattern.test(text)) return truePattern.test(text);
  if (infinite.test(text)) return text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  if (notANumber.test(text)) return Number.NaN;
  if (!/^[-+0-9]/.test(text) && !fraction.test(text)) return text;
  const digits = text.replaceAll('_', '');
  return integerOf(digits) ?? (float.test(digits) && Number.isFinite(Number(digits)) ? Number(digits) : text);
}

/** Parses an integer. Returns undefined if it is invalid or exceeds 64 bits. */
function integerOf(text: string): number | bigint | undefined {
  const [, sign, digits, octal] = integer.exec(text) ?? [];
  if (sign === undefined) return undefined;
  const value = BigInt(digits ?? `0o${octal}`) * (sign === '-' ? -1n : 1n);
  if (value < -(2n ** 63n) || value >= 2n ** (sign === '' ? 64n : 63n)) return undefined;
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}
