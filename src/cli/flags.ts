/** Constructors for flag definitions. */
import type { CommandFlag } from './command-tree.js';

type FlagFactory = (name: string, help: string, fallback?: string) => CommandFlag;

const flagOf =
  (type: CommandFlag['type'], zero: string): FlagFactory =>
  (name, help, fallback = zero) => ({ name, type, fallback, help });

export const bool = flagOf('bool', 'false');
export const int = flagOf('int', '0');
export const uint = flagOf('uint', '0');
export const uint32 = flagOf('uint32', '0');
export const duration = flagOf('duration', '0s');
export const text = flagOf('string', '');
export const texts = flagOf('strings', '');
