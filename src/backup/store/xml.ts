/** Reads the XML of S3's responses. They have no CDATA, and no element that contains one of the same name. */

const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** The XML inside each element with this name. */
export function elementsOf(xml: string, name: string): string[] {
  return [...xml.matchAll(new RegExp(`<${name}(?:\\s[^>]*)?>(.*?)</${name}>`, 'gs'))].map(([, inner = '']) => inner);
}

/** The text of the first element with this name; empty if there is none. */
export function textOf(xml: string, name: string): string {
  const [inner = ''] = elementsOf(xml, name);
  return inner.replace(/&(?:#(x[0-9a-f]{1,5}|\d{1,6})|([a-z]+));/gi, (whole, code?: string, entity?: string) =>
    code === undefined ? (entities[entity ?? ''] ?? whole) : String.fromCodePoint(Number(`0${code}`)),
  );
}

export const escapeXml = (text: string): string => text.replace(/[&<>]/g, (char) => `&#${char.charCodeAt(0)};`);
