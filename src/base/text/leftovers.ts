/**
 * Finds the leftovers of an environment file in a path. Docker's `--env-file` keeps quotes, systemd keeps a comment
 * after a value, a shell keeps the carriage return of a Windows line, and only the shell expands variables.
 * systemd expands specifiers such as `%H` in a unit, but not in an environment file.
 */

const leftovers: readonly (readonly [pattern: RegExp, name: string])[] = [
  [/\r/, 'a carriage return'],
  [/[\p{Cc}\u00a0\u200b\u2060\ufeff]/u, 'an invisible character'],
  [/\s[#;]|^#|\s\/\//, 'a comment'],
  [/["`\u201c\u201d]|(^|\/)['\u2018\u2019]|['\u2018\u2019](\/|$)/, 'a quote'],
  [/^\s|\s\/*$/, 'a space at one end'],
  [/[;,]$|\s\\$|^=|(^|\s)(--?[a-z][\w-]*|[A-Z][A-Z_]+)=|\s--[a-z]/, 'part of another setting'],
  // On Windows, a backslash separates names.
  [/^(?![A-Za-z]:|\\).*\/.*\\( |[rn]?$)/, 'a backslash escape'],
  [/\$[\w{(]|%[A-Za-z_]\w{2,}%|%(?![\dA-Fa-f]{2})[A-Za-z]|\{\{|^~/, 'a variable or ~ that was not expanded'],
];

/** Says what looks like a leftover in `value`, if anything does. */
export const leftoverIn = (value: string): string | undefined =>
  leftovers.find(([pattern]) => pattern.test(value))?.[1];
