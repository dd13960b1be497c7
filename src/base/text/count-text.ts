/** `1 file`, `2 files`: a count with a noun whose plural ends in "s". */
export const countText = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;
