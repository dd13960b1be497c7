/** Loads `re2js` at the first search, because that takes 10 ms and most members never need it. */
import { createRequire } from 'node:module';
import type * as Re2 from 're2js';

export const re2 = () => createRequire(import.meta.url)('re2js') as typeof Re2;
