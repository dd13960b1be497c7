/**
 * Reads the type declarations that the compiler has written to `dist/`: what is exported, its members, and their comments.
 *
 * The compiler's output is regular: declarations begin at the start of a line, and their members are indented once.
 */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { root } from '../run.js';

const texts = new Map();

function textOf(module) {
  if (!texts.has(module)) texts.set(module, readFileSync(join(root, 'dist', module), 'utf8'));
  return texts.get(module);
}

/** Yields the names that a module takes from others, with the modules. */
function* namesFrom(module, statement) {
  const pattern = new RegExp(`^${statement} (?:type )?\\{([^}]*)\\} from '(\\..*)\\.js';$`, 'gm');
  for (const [, names, target] of textOf(module).matchAll(pattern))
    for (const name of names.split(',').map((each) => each.trim().replace(/^type /, '')))
      if (name !== '') yield { name, module: posix.join(posix.dirname(module), `${target}.d.ts`) };
}

/** What an entry such as `client/index.d.ts` exports. */
export const exportsOf = (entry) => [...namesFrom(entry, 'export')];

/** Returns the declaration of a name, which a module may have imported. Undefined if it is not ours. */
export function find(module, name) {
  const text = textOf(module);
  const start = text.search(
    new RegExp(`^(?:export )?(?:declare )?(?:abstract )?(?:class|interface|type|function|const) ${name}\\b`, 'm'),
  );
  if (start < 0) {
    const imported = [...namesFrom(module, 'import')].find((each) => each.name === name);
    return imported && find(imported.module, name);
  }
  const [code] = statements(text.slice(start));
  const [, kind, head] = /^(?:export )?(?:declare )?(?:abstract )?(class|interface|type|function|const) ([^{]*)/.exec(
    code,
  );
  const hasMembers = kind === 'class' || kind === 'interface';
  return {
    module,
    name,
    kind,
    code,
    parents: hasMembers
      ? [
          ...(/extends (.*?)(?: implements .*)?$/.exec(withoutTypeParameters(head.trim()))?.[1].split(/, (?![^<]*>)/) ??
            []),
        ]
      : [],
    comment: commentBefore(text.slice(0, start)),
    members: hasMembers ? membersOf(code) : [],
  };
}

/** A type parameter's `extends` names no parent. */
const withoutTypeParameters = (head) =>
  head.replace(/^([^<]*?)<[^<>]*>/, (all, name) => (name.includes(' extends ') ? all : name));

/** Splits code after each `;` or block that is not within another. */
function* statements(code) {
  let depth = 0;
  let start = 0;
  let isComment = false;
  for (let at = 0; at < code.length; at++) {
    if (code.startsWith(isComment ? '*/' : '/*', at)) isComment = !isComment;
    if (isComment) continue;
    if ('{(['.includes(code[at])) depth++;
    else if ('})]'.includes(code[at])) depth--;
    const isEnd = code[at] === ';' || (code[at] === '}' && code[at + 1] === '\n');
    if (depth > 0 || !isEnd) continue;
    yield code.slice(start, at + 1).trim();
    start = at + 1;
  }
}

function membersOf(code) {
  const body = code.slice(code.indexOf('{\n') + 1, code.lastIndexOf('}'));
  return [...statements(body)].flatMap((statement) => {
    const start = statement.startsWith('/**') ? statement.indexOf('*/') + 2 : 0;
    const comment = commentBefore(statement.slice(0, start));
    const signature = statement.slice(start).replace(/;$/, '').replace(/\s+/g, ' ').trim();
    const isPublic = !/^(#|private|protected|constructor|\[Symbol|readonly name = )/.test(signature);
    return isPublic && !comment.includes('@internal') ? [{ signature, comment }] : [];
  });
}

/** The text of the comment that `text` ends with. */
function commentBefore(text) {
  const comment = /\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\s*$/.exec(text)?.[1] ?? '';
  return comment.replace(/^ *\* ?/gm, '').trim();
}
