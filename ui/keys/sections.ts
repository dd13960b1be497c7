/**
 * Finds the section that each line of a configuration file belongs to, without knowing its format. A line belongs to
 * the nearest line above it that is indented less, or else to the last `[heading]`.
 */

export interface Line {
  readonly text: string;
  /** The same for lines that have the same text and the same headings. */
  readonly id: string;
  /** The same for lines that have the same headings and set the same name. It is `id` for a line without a name. */
  readonly field: string;
  /** The same for lines that have the same headings and the same first word. */
  readonly start: string;
  readonly parent: Line | undefined;
}

export const isBlank = ({ text }: Pick<Line, 'text'>): boolean => text.trim() === '';

/** Returns a function that splits texts into lines. Their IDs can be compared across its calls. */
export function lineReader(): (text: string) => Line[] {
  const sections = new Map<string | undefined, number>();
  const lineIn = (parent: Line | undefined, text: string): Line => {
    const section = sections.get(parent?.id) ?? sections.size;
    sections.set(parent?.id, section);
    const [name = text] = /^\s*"?\w[\w./-]*"?(?= *[:=])/.exec(text) ?? [];
    const [word = text] = /^[^\p{L}\d]*[\p{L}\d_.-]+/u.exec(text) ?? [];
    return { text, id: `${section} ${text}`, field: `${section} ${name}`, start: `${section} ${word}`, parent };
  };
  return (whole) => {
    let open: { readonly line: Line; readonly depth: number }[] = [];
    return whole.split('\n').map((text) => {
      if (isBlank({ text })) return lineIn(undefined, text);
      const depth = depthOf(text);
      const around = open.filter((each) => each.depth < depth);
      const line = lineIn(around.at(-1)?.line, text);
      // A comment may be indented in any way.
      if (!/^\s*(#|;|\/\/)/.test(text)) open = [...around, { line, depth }];
      return line;
    });
  };
}

function depthOf(text: string): number {
  if (/^\[.+\]\s*$/.test(text)) return -1;
  // The end of a block, and an item of a YAML list, may be indented like their heading.
  return text.search(/\S/) + (/^\s*([})\]]|<\/|- )/.test(text) ? 0.5 : 0);
}
