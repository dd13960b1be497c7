/**
 * Reads a stored bcrypt hash as Go does. Clients may store hashes made by other tools, and Go is more lenient than our
 * library: it accepts any variant letter or none, unused salt bits, and trailing text such as a line break.
 */

/** Source: bcrypt in Go. A cost of 10 takes about 50 ms. */
export const bcryptCosts = { min: 4, max: 31, default: 10 };

const digits = './ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
const layout = /^\$[\0-2](?:\$|[^$].)([\d+]\d).([./A-Za-z\d]{21})([./A-Za-z\d])([./A-Za-z\d]{31})/s;

/** Returns the hash as Go would write it, or undefined if no password can match it. */
export function canonicalHash(stored: string): string | undefined {
  const [, costText, salt, last = '', sum] = layout.exec(stored) ?? [];
  const cost = Number(costText);
  if (!(cost >= bcryptCosts.min && cost <= bcryptCosts.max)) return undefined;
  // The salt has 128 bits, so only two bits of its last digit count.
  return `$2a$${String(cost).padStart(2, '0')}$${salt}${digits[digits.indexOf(last) & 0x30]}${sum}`;
}
