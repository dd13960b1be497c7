/** A minimal XML parser for S3 responses, which contain no CDATA and no nested elements of the same name. */

const entities = new Map(Object.entries({ amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }));

/** The XML inside each element with this name. */
export function elementsOf(xml: string, name: string): string[] {
  // Split on the end tags first. A single regex for both tags would take quadratic time if end tags are missing.
  const element = new RegExp(`<${name}(?:\\s[^<>]*)?>(.*)`, 's');
  const beforeEndTags = xml.split(`</${name}>`).slice(0, -1);
  return beforeEndTags.flatMap((part) => element.exec(part)?.[1] ?? []);
}

/** The text of the first element with this name; empty if there is none. */
export const elementText = (xml: string, name: string): string => unescapeXml(elementsOf(xml, name)[0] ?? '');

export function unescapeXml(inner: string): string {
  return inner.replace(/&(?:#(x[0-9a-f]{1,5}|\d{1,6})|([a-z]+));/gi, (match, code?: string, entity?: string) =>
    code === undefined ? (entities.get(entity ?? '') ?? match) : String.fromCodePoint(Number(`0${code}`)),
  );
}

export const escapeXml = (text: string): string => text.replace(/[&<>]/g, (char) => `&#${char.charCodeAt(0)};`);
