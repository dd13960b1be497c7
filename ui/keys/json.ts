/**
 * Tokenizes JSON while preserving each token's text, so large numbers stay exact and fields keep their order. A value
 * can then be pretty-printed, edited, and saved in its original layout.
 */
export interface Token {
  readonly kind: 'name' | 'string' | 'literal' | 'sign';
  readonly text: string;
}

export interface LineOfJson {
  readonly indent: number;
  readonly tokens: readonly Token[];
  /** The field's path, such as `review.above`, with a number if it repeats. Undefined for a closing bracket. */
  readonly path: string | undefined;
}

/** Returns the syntax error and its position, or undefined if the text is valid JSON. */
export function faultOf(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (cause) {
    return cause instanceof Error ? cause.message.replace(/^JSON\.parse: |, "[\s\S]*$/g, '') : String(cause);
  }
}

/** Nesting is limited, because pretty-printed size grows quadratically with depth, and merging is recursive. */
const depthMax = 100;

/** Whether the text is a JSON object or array that is shallow enough to pretty-print. */
export const isJson = (text: string): boolean =>
  /^\s*[{[]/.test(text) && faultOf(text) === undefined && !isTooDeep(text);

function isTooDeep(json: string): boolean {
  let depth = 0;
  for (const token of tokensOf(json)) {
    if (token === '}' || token === ']') depth--;
    else if ((token === '{' || token === '[') && ++depth > depthMax) return true;
  }
  return false;
}

const tokenPattern = /"(?:[^"\\]|\\.)*"|[^\s"{}[\],:]+|[{}[\],:]/g;

export function tokensOf(text: string): readonly string[] {
  return text.match(tokenPattern) ?? [];
}

export function compact(text: string): string {
  return tokensOf(text).join('');
}

interface Level {
  readonly path: string;
  readonly isList: boolean;
  count: number;
}

/** Splits valid JSON into pretty-printed lines. */
export function linesOf(text: string): readonly LineOfJson[] {
  const all = tokensOf(text);
  const lines: LineOfJson[] = [];
  const levels: Level[] = [];
  let tokens: Token[] = [];
  let path: string | undefined = '';
  const uses = new Map<string, number>();
  const end = (indent: number) => {
    if (tokens.length > 0) lines.push({ indent, tokens, path });
    [tokens, path] = [[], undefined];
  };
  for (const [at, word] of all.entries()) {
    const level = levels.at(-1);
    const [isOpening, isClosing] = [word === '{' || word === '[', word === '}' || word === ']'];
    if (isClosing) {
      const isEmpty = all[at - 1] === '{' || all[at - 1] === '[';
      if (!isEmpty) end(levels.length);
      levels.pop();
    } else if (tokens.length === 0 && level !== undefined && word !== ',') {
      const name = level.isList ? String(level.count++) : JSON.parse(word);
      const full = level.path === '' ? name : `${level.path}.${name}`;
      const use = (uses.get(full) ?? 0) + 1;
      uses.set(full, use);
      path = use === 1 ? full : `${full} (${use})`;
    }
    const isName = all[at + 1] === ':' && word.startsWith('"');
    const kind = isName ? 'name' : word.startsWith('"') ? 'string' : /^[{}[\],:]$/.test(word) ? 'sign' : 'literal';
    tokens.push({ kind, text: word === ':' ? ': ' : word });
    if (isOpening) {
      const isEmpty = all[at + 1] === '}' || all[at + 1] === ']';
      const own = path ?? '';
      if (!isEmpty) end(levels.length);
      levels.push({ path: own, isList: word === '[', count: 0 });
    } else if (word === ',') end(levels.length);
  }
  end(levels.length);
  return lines;
}

export const prettyPrint = (text: string): string =>
  linesOf(text)
    .map(({ indent, tokens }) => `${'  '.repeat(indent)}${tokens.map((token) => token.text).join('')}`)
    .join('\n');
