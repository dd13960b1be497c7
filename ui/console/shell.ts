/**
 * Splits console input into commands and words, as a shell would. Users paste shell commands, and splitting one
 * differently could delete the wrong keys. Syntax that needs a real shell, such as pipes and variables, is therefore
 * rejected.
 */
import { unquote } from '../../src/cli/ctl/kv/words';

export interface ShellCommand {
  /** The command as it was typed. */
  readonly text: string;
  readonly words: readonly string[];
  /** The text of its here-document. */
  readonly input?: string;
}

export type Script =
  | { readonly ok: true; readonly commands: readonly ShellCommand[] }
  /** `sign` is a quote or here-document that is not closed, or a character that needs a shell. */
  | { readonly ok: false; readonly sign: string };

/**
 * A word is a sequence of these: `'single'`, `"double"`, `$'with escapes'`, an escaped character, or plain characters.
 */
const piece = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\$'((?:[^'\\]|\\.)*)'|\\(.)|([^ \t\n'"\\$`|&;<>()]+)/sy;
/** Between words: spaces, line ends that are escaped, and a comment. */
const gap = /(?:[ \t]|\\\n)*(?:#[^\n]*)?/y;

/** `<<EOF` or `<<'EOF'`, at the end of a line. */
const hereDocument = /<<[ \t]*(['"]?)(\w+)\1[ \t]*(?:\n|$)/y;

export function readScript(typed: string): Script {
  const commands: ShellCommand[] = [];
  let words: string[] = [];
  for (let [start, at] = [0, 0]; at <= typed.length;) {
    at += matchAt(gap, typed, at)?.[0].length ?? 0;
    const sign = typed[at] ?? '\n';
    if (sign === '\n' || sign === ';') {
      if (words.length > 0) commands.push({ text: typed.slice(start, at).trim(), words });
      [words, start] = [[], ++at];
      continue;
    }
    const opening = words.length > 0 ? matchAt(hereDocument, typed, at) : null;
    if (opening !== null) {
      const document = documentAfter(opening);
      if ('sign' in document) return { ok: false, sign: document.sign };
      commands.push({ text: typed.slice(start, document.end).trim(), words, input: document.input });
      [words, start, at] = [[], document.end, document.end];
      continue;
    }
    const word = wordAt(typed, at);
    if (word === undefined) return { ok: false, sign: '$' };
    if (word.end === at) return { ok: false, sign };
    words.push(word.text);
    at = word.end;
  }
  return { ok: true, commands };
}

/** Reads the lines of a here-document. A shell would expand its text, unless the delimiter is quoted. */
function documentAfter({ 0: opening, 1: quote, 2: delimiter, index, input: typed }: RegExpExecArray) {
  const start = index + opening.length;
  const found = matchAt(new RegExp(`((?:[^\\n]*\\n)*?)${delimiter}(?:\\n|$)`, 'y'), typed, start);
  if (found === null) return { sign: `<<${delimiter}` };
  const [all, input = ''] = found;
  const [sign] = (quote === '' && /[$`]|\\[\\\n]/.exec(input)) || [];
  return sign === undefined ? { input, end: start + all.length } : { sign };
}

/** Parses one word. Returns undefined if a shell would expand part of it. */
function wordAt(typed: string, start: number): { readonly text: string; readonly end: number } | undefined {
  const word = { text: '', end: start };
  for (let found = matchAt(piece, typed, start); found !== null; found = matchAt(piece, typed, word.end)) {
    const text = textOf(found);
    if (text === undefined) return undefined;
    word.text += text;
    word.end += found[0].length;
  }
  return word;
}

function textOf([, single, double, withEscapes, escaped, plain]: RegExpExecArray): string | undefined {
  if (withEscapes !== undefined)
    return unquote(`"${withEscapes.replace(/\\./gs, (pair) => (pair === "\\'" ? "'" : pair))}"`);
  if (double === undefined) return single ?? plain ?? (escaped === '\n' ? '' : escaped);
  if (/`|\$./s.test(double.replace(/\\./gs, '_'))) return undefined;
  return double.replace(/\\([$`"\\])|\\\n/g, '$1');
}

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}
