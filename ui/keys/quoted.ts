import { shellWord } from '../../src/base/shell-word';

/** A word as a shell reads it. */
export const quoted = shellWord;

/** A key as it is shown, in which `\xff` stands for a byte. */
export const quotedKey = (shown: string): string =>
  shown.includes('\\x') ? `$'${shown.replaceAll("'", '\\x27')}'` : quoted(shown);

/** A key as the last word of a command. It must not be taken for a flag. */
export const keyArgument = (shown: string): string => `${shown.startsWith('-') ? '-- ' : ''}${quotedKey(shown)}`;
