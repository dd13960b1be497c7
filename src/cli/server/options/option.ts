/** One entry of the table of options. */
import type { ValueType } from './value-types.js';

export interface Option<T> {
  readonly flag: string;
  readonly fallback: T;
  readonly type: ValueType<T>;
  readonly about: string;
  /** Path of the key in the configuration file, or undefined if the file cannot set this option. */
  readonly fileKey: string | undefined;
}

/** `fileKey` defaults to the flag's name. Pass `inFlagsOnly` if the file cannot set the option. */
export function option<T>(
  flag: string,
  fallback: T,
  type: ValueType<T>,
  about: string,
  fileKey?: string | null,
): Option<T> {
  return { flag, fallback, type, about, fileKey: fileKey === null ? undefined : (fileKey ?? flag) };
}

export const inFlagsOnly = null;
export const none: readonly string[] = [];
