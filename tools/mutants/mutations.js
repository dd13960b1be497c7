// @ts-check
/**
 * Lists the small mistakes that could be made in a TypeScript source, and draws some of them by seed.
 *
 * Logs, metrics and assertions are left out, because a mistake in them changes no stored or returned data. So are the
 * assignments of a constructor, which any test misses at once.
 */
import { createHash } from 'node:crypto';
import { parseSync } from 'vite';

/** @import { ESTree } from 'vite' */

/**
 * @typedef {object} Edit
 * @property {'deleted statement' | 'changed comparison' | 'dropped condition' | 'planted fault'} kind
 * @property {number} start
 * @property {number} end
 * @property {string} replacement Empty for a statement.
 */

/**
 * The ID stays the same when other lines of the file change.
 *
 * @typedef {Edit & { id: string, file: string, line: number, original: string }} Mutant
 */

/** @type {Record<string, string>} */
const changedComparisons = { '<': '<=', '<=': '<', '>': '>=', '>=': '>', '===': '!==', '!==': '===' };
const reporting = /^check$|\blog\.(debug|info|warn|error)$|[cC]ounters\b|\.#?observe$/;

/**
 * @param {string} file
 * @param {string} source
 * @returns {Mutant[]}
 */
export function mutantsOf(file, source) {
  const { program, errors } = parseSync(file, source);
  if (errors.length > 0) throw new Error(`${file} does not parse: ${errors[0]?.message}`);
  /** @type {Map<string, number>} */
  const occurrences = new Map();
  return [...editsIn(program, source, false)].map((edit) => {
    const original = source.slice(edit.start, edit.end);
    const name = [file, original, edit.replacement].join('\n');
    const occurrence = (occurrences.get(name) ?? 0) + 1;
    occurrences.set(name, occurrence);
    const line = source.slice(0, edit.start).split('\n').length;
    return { ...edit, id: digest(`${name}\n${occurrence}`).slice(0, 10), file, line, original };
  });
}

/**
 * Every mutant is equally likely, and a larger count only adds to the draw.
 *
 * @param {readonly Mutant[]} mutants
 * @param {{ seed: string, count: number }} draw
 */
export function drawMutants(mutants, { seed, count }) {
  return mutants
    .map((mutant) => ({ mutant, rank: digest(`${seed}\n${mutant.id}`) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .slice(0, count)
    .map(({ mutant }) => mutant);
}

/**
 * Compiles the mutants into `source`. Each takes effect when `isActiveMutant(id)` returns true.
 *
 * @param {string} source
 * @param {readonly Mutant[]} mutants
 */
export function withSwitches(source, mutants) {
  const outerFirst = mutants.toSorted((a, b) => a.start - b.start || b.end - a.end);
  const openings = outerFirst.map(({ id, start, replacement }) => ({
    at: start,
    text: replacement === '' ? `{ if (!isActiveMutant('${id}')) ` : `(isActiveMutant('${id}') ? (${replacement}) : (`,
  }));
  const closings = outerFirst.map(({ end, replacement }) => ({ at: end, text: replacement === '' ? ' }' : '))' }));
  // The sort is stable, so at one offset inner mutants close first, and outer ones open first.
  const insertions = [...closings.toReversed(), ...openings].sort((a, b) => a.at - b.at);
  const pieces = insertions.map(({ at, text }, index) => source.slice(insertions[index - 1]?.at ?? 0, at) + text);
  return pieces.join('') + source.slice(insertions.at(-1)?.at ?? 0);
}

/**
 * @param {ESTree.Node} node
 * @param {string} source
 * @param {boolean} isInConstructor
 * @returns {Generator<Edit>}
 */
function* editsIn(node, source, isInConstructor) {
  if (onlyReports(node, source)) return;
  const isInitialization =
    isInConstructor && node.type === 'ExpressionStatement' && /^(this\.\S+ =|super\()/.test(textOf(node, source));
  if (!isInitialization) yield* editsOf(node, source);
  const isConstructor = node.type === 'MethodDefinition' ? node.kind === 'constructor' : isInConstructor;
  for (const child of Object.values(node).flat()) {
    if (typeof child?.type === 'string') yield* editsIn(child, source, isConstructor);
  }
}

/**
 * @param {ESTree.Node} node
 * @param {string} source
 * @returns {Edit[]}
 */
function editsOf(node, source) {
  /** @type {(kind: Edit['kind'], place: ESTree.Span, replacement: string) => Edit} */
  const edit = (kind, { start, end }, replacement) => ({ kind, start, end, replacement });
  if (node.type === 'ExpressionStatement') return [edit('deleted statement', node, '')];
  if (node.type === 'IfStatement') {
    // Without an `else`, the body is usually a guard, and a guard that always fires fails every test.
    const outcomes = node.alternate === null ? ['false'] : ['false', 'true'];
    return outcomes.map((outcome) => edit('dropped condition', node.test, outcome));
  }
  if (node.type === 'LogicalExpression' && node.operator !== '??') {
    // In `a && b && c`, the inner expression drops `a`.
    const isChain = node.left.type === 'LogicalExpression' && node.left.operator === node.operator;
    const kept = isChain ? [node.left] : [node.left, node.right];
    return kept.map((operand) => edit('dropped condition', node, textOf(operand, source)));
  }
  if (node.type === 'BinaryExpression' && node.operator in changedComparisons) {
    const changed = `${textOf(node.left, source)} ${changedComparisons[node.operator]} ${textOf(node.right, source)}`;
    return [edit('changed comparison', node, changed)];
  }
  return [];
}

/**
 * @param {ESTree.Node} node
 * @param {string} source
 * @returns {boolean}
 */
function onlyReports(node, source) {
  if (node.type === 'ExpressionStatement') return onlyReports(node.expression, source);
  if (node.type === 'ChainExpression') return onlyReports(node.expression, source);
  if (node.type === 'CallExpression') return reporting.test(textOf(node.callee, source));
  if (node.type === 'AssignmentExpression') return reporting.test(textOf(node.left, source));
  if (node.type === 'UpdateExpression') return reporting.test(textOf(node.argument, source));
  if (node.type === 'BlockStatement')
    return node.body.length > 0 && node.body.every((each) => onlyReports(each, source));
  return node.type === 'IfStatement' && node.alternate === null && onlyReports(node.consequent, source);
}

/** @type {(node: ESTree.Span, source: string) => string} */
const textOf = ({ start, end }, source) => source.slice(start, end);

/** @type {(text: string) => string} */
const digest = (text) => createHash('sha256').update(text).digest('hex');
