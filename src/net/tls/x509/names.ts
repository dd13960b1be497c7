/** Parses a certificate's subject, issuer and alternative names. Source: RFC 5280, section 4. */
import { isUtf8 } from 'node:buffer';
import { quote } from '../../../base/text/go-text.js';
import { contextTag, type DerReader, type Element, tag } from './der.js';

export interface Name {
  /** The encoded name. Two names are the same only if all their bytes are. */
  readonly id: string;
  /** The last common name, or an empty string if there is none. */
  readonly commonName: string;
}

export function readName(reader: DerReader): Name {
  const id = reader.peekEncoded().toString('latin1');
  let commonName = '';
  for (const set of reader.enter().readAll((sets) => sets.enter(tag.set))) {
    for (const attribute of set.readAll((attributes) => attributes.enter())) {
      const [type, value] = [attribute.objectId(), decodeString(attribute.next())];
      if (value === undefined) throw new Error('x509: invalid RDNSequence: invalid attribute value');
      if (type === '2.5.4.3') commonName = value;
    }
  }
  return { id, commonName };
}

const [utf8String, bmpString] = [0x0c, 0x1e];
const ascii = /^[^\x80-\xff]*$/;
/** The characters of NumericString, PrintableString, T61String and IA5String. */
const alphabets: Readonly<Record<number, RegExp>> = { 18: /^[\d ]*$/, 19: /^[A-Za-z\d &-/:=?]*$/, 20: /^/, 22: ascii };

function decodeString({ tag: type, content }: Element): string | undefined {
  if (type === utf8String) return isUtf8(content) ? content.toString() : undefined;
  if (type === bmpString) return content.length % 2 === 0 ? decodeBmpString(content) : undefined;
  const text = content.toString('latin1');
  return alphabets[type]?.test(text) ? text : undefined;
}

function decodeBmpString(content: Buffer): string | undefined {
  const text = Buffer.from(content).swap16().toString('utf16le');
  if (/[\ud800-\udfff\ufdd0-\ufdef\ufffe\uffff]/.test(text)) return undefined;
  return text.endsWith('\0') ? text.slice(0, -1) : text;
}

/** Alternative names, or the constraints on them. */
export interface GeneralNames {
  readonly domains: readonly string[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
  readonly addresses: readonly Buffer[];
  /** How many of the names are of these four kinds. Go ignores the others. */
  readonly knownCount: number;
}

export function generalNames(elements: readonly Element[]): GeneralNames {
  const of = (kind: number) => elements.filter((each) => each.tag === contextTag(kind)).map(({ content }) => content);
  const texts = (kind: number) => of(kind).map((content) => content.toString('latin1'));
  const [emails, domains, uris, addresses] = [texts(1), texts(2), texts(6), of(7)];
  const all = [...emails, ...domains, ...uris];
  const nonAscii = all.find((text) => !ascii.test(text));
  if (nonAscii !== undefined) throw new Error(`x509: the name ${quote(nonAscii)} is not in ASCII`);
  return { domains, emails, uris, addresses, knownCount: all.length + addresses.length };
}

export function readAlternativeNames(reader: DerReader): GeneralNames {
  const names = generalNames(reader.enter().readAll((each) => each.next()));
  for (const { length } of names.addresses)
    if (length !== 4 && length !== 16) throw new Error(`x509: cannot parse IP address of length ${length}`);
  for (const uri of names.uris) {
    const host = hostOfUri(uri);
    if (host === undefined || !isDomain(host)) throw new Error(`x509: cannot parse URI ${quote(uri)}`);
  }
  return names;
}

/** Whether `name` is empty, or consists of non-empty labels of printable ASCII. */
export const isDomain = (name: string): boolean =>
  name === '' || name.split('.').every((label) => /^[!-~]+$/.test(label));

const uriParts = /^([A-Za-z][A-Za-z\d+.-]*:)?(?:\/\/([^/?#]*))?([^?#]*)[^#]*(.*)$/;
const uriAuthority = /^(?:[\w.:~!$&'()*+,;=%@-]*@)?((?:\[[\w:.%]+\]|[\w.~!$&'()*+,;=<>"-]*)(?::\d*)?)$/;

/** Returns the host with its port, which may be empty. Returns undefined if Go's `url.Parse` rejects the URI. */
export function hostOfUri(uri: string): string | undefined {
  if (/[^ -~]/.test(uri)) return undefined;
  const [, scheme, authority, path = '', fragment = ''] = uriParts.exec(uri) ?? [];
  if (scheme === undefined && /^[^/]*:/.test(path)) return undefined;
  const isOpaque = scheme !== undefined && authority === undefined && !path.startsWith('/');
  const escaped = [authority, isOpaque ? '' : path, fragment].join(' ');
  return /%(?![\da-f]{2})/i.test(escaped) ? undefined : uriAuthority.exec(authority ?? '')?.[1];
}
