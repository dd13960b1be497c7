// @ts-check
/**
 * gofail's language for what a failpoint does: `panic`, `sleep("1s")`, `2*off->10.0%return("full")`.
 *
 * Source: go.etcd.io/gofail, `runtime/terms.go`. `break`, which starts gdb, is left out. A term that gofail would accept
 * and then ignore, such as `sleep("soon")`, is refused.
 */
import { parseDurationMs } from '../../../dist/base/text/go-text.js';

/**
 * @typedef {object} Term
 * @property {({ left: number } | { probability: number })[]} conditions All must hold, and are tested in order.
 * @property {string} action
 * @property {string} value The argument, without its quotes.
 * @property {number} sleepMs
 */

const termForm =
  /((?:\d+\*|\d+\.\d*%)*)(off|return|sleep|panic|print)(?:\((?:"([^"\\]*)"|(-?\d+|true|false))?\))?(?:->(?!$)|$)/gy;

/**
 * @param {string} text
 * @returns {Term[] | undefined} `undefined` if the text is not valid.
 */
export function parseTerms(text) {
  const matches = [...text.matchAll(termForm)];
  if (text === '' || matches.map(([whole]) => whole).join('') !== text) return undefined;
  const terms = matches.map(([, conditions = '', action = '', quoted, plain]) => ({
    conditions: (conditions.match(/[\d.]+[*%]/g) ?? []).map(conditionOf),
    action,
    value: quoted ?? plain ?? '',
    sleepMs: action !== 'sleep' ? 0 : quoted === undefined ? Number(plain) : (parseDurationMs(quoted) ?? Number.NaN),
  }));
  return terms.every(({ sleepMs }) => sleepMs >= 0) ? terms : undefined;
}

/** @param {string} text */
function conditionOf(text) {
  const number = Number.parseFloat(text);
  return text.endsWith('*') ? { left: number } : { probability: number / 100 };
}

/**
 * Returns the first term whose conditions hold, and counts it down.
 *
 * @param {readonly Term[]} terms
 * @param {() => number} random
 */
export function nextTerm(terms, random = Math.random) {
  return terms.find(({ conditions }) =>
    conditions.every((each) => ('left' in each ? each.left-- > 0 : random() < each.probability)),
  );
}

/**
 * Splits `a=panic;b=sleep(100)`. Throws if a part has another form.
 *
 * @param {string} text
 * @returns {[name: string, terms: string][]}
 */
export function parseSettings(text) {
  const parts = text.split(';').filter((part) => part !== '');
  return parts.map((part) => {
    const [name = '', terms, more] = part.split('=');
    if (terms === undefined || more !== undefined) throw new Error(`bad failpoint ${JSON.stringify(part)}`);
    return [name, terms];
  });
}

/**
 * Returns gofail's text for why a failpoint cannot be set like this, or `undefined` if it can.
 *
 * @param {readonly string[]} names All failpoints.
 * @param {string} name
 * @param {string} terms
 */
export function refusalOf(names, name, terms) {
  if (!names.includes(name)) return noSuchFailpoint;
  return parseTerms(terms) === undefined ? 'failpoint: could not parse terms' : undefined;
}

export const noSuchFailpoint = 'failpoint: failpoint does not exist';
