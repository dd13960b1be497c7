// @ts-check
/** Summarizes the rounds of a scenario. */
import { median } from '../load.js';

/** @import { Figures } from './measure.js' */

export const roundsMin = 3;

/** @param {number} value */
export function rounded(value) {
  return value >= 1000 ? Math.round(value) : Number(value.toPrecision(3));
}

/** @type {(rounds: readonly Figures[] | undefined, figure: keyof Figures) => number[]} */
export const valuesOf = (rounds, figure) => rounds?.flatMap((figures) => figures[figure] ?? []) ?? [];

/** @type {(rounds: readonly Figures[]) => Figures} */
export function mediansOf(rounds) {
  const figures = /** @type {(keyof Figures)[]} */ (rounds.flatMap(Object.keys));
  return Object.fromEntries(figures.map((figure) => [figure, rounded(median(valuesOf(rounds, figure)))]));
}

/** @type {(ours: number[], theirs: number[]) => boolean} It takes enough rounds, and ranges that do not overlap. */
export function hasWinner(ours, theirs) {
  if (Math.min(ours.length, theirs.length) < roundsMin) return false;
  return Math.max(...ours) < Math.min(...theirs) || Math.max(...theirs) < Math.min(...ours);
}
