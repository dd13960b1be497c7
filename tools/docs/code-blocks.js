// @ts-check
/** The code in the manual: its fenced blocks, and the shell commands in them. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';
import { generatedPages } from './generated-pages.js';

/** Paths from the root, with forward slashes. */
export const pages = [
  ...readdirSync(root),
  ...['docs', 'examples', 'deploy'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true }).map((name) => `${folder}/${name}`.replaceAll('\\', '/')),
  ),
].filter((path) => path.endsWith('.md'));

/** @type {(page: string) => string} Returns a page as the site and the packages have it. */
export const textOf = (page) => generatedPages.get(page) ?? readFileSync(join(root, page), 'utf8');

const fence = /^( *)```(\w*)\n(.*?)^\1```$/gms;

/** @type {(page: string, text?: string) => { place: string, language: string, code: string }[]} */
export function blocksOf(page, text = textOf(page)) {
  return [...text.matchAll(fence)].map(({ 1: indent, 2: language = '', 3: code = '', index }) => ({
    place: `${page}:${text.slice(0, index).split('\n').length}`,
    language,
    code: code.replace(new RegExp(`^${indent}`, 'gm'), ''),
  }));
}

/**
 * The code spans outside of blocks.
 *
 * @type {(page: string) => string[]}
 */
export function spansOf(page) {
  const prose = textOf(page).replace(fence, '');
  return [...prose.matchAll(/`([^`\n]+)`/g)].map(([, span = '']) => span);
}

/**
 * Splits a terminal session into the commands after `$ `, and their output. Empty if the block has no prompt.
 *
 * @type {(code: string) => { command: string, output: string[] }[]}
 */
export function sessionOf(code) {
  const [, ...steps] = code.split(/^\$ /m);
  return steps.map((step) => {
    const [command = '', ...output] = step.trimEnd().split(/(?<!\\)\n/);
    return { command, output };
  });
}

const token = /#.*|\d?[<>]+&? *[^\s()]+|[\n;|&()]|(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s;|&()'"\\])+/g;

/**
 * The words of each simple command in a script, without quotes, comments and redirections.
 *
 * @type {(script: string) => string[][]}
 */
export function commandsIn(script) {
  /** @type {string[][]} */
  const commands = [[]];
  const joined = script.replaceAll('\\\n', ' ').replace(/"(\$\(.*\))"/g, '$1');
  for (const word of joined.match(token) ?? []) {
    if (/^[\n;|&()]$/.test(word)) commands.push([]);
    else if (!/^(#|\d?[<>])/.test(word)) commands.at(-1)?.push(word.replace(/['"]/g, ''));
  }
  return commands.filter((words) => words.length > 0);
}
