/** Parses the certificate extensions that Go supports. Source: RFC 5280, section 4.2. */
import { quote } from '../../../base/text/go-text.js';
import { constructedTag, contextTag, type DerReader, tag } from './der.js';
import { type NameConstraints, readNameConstraints } from './name-constraints.js';
import { type GeneralNames, readAlternativeNames } from './names.js';

/** The parsed extensions. A field is unset if the certificate lacks that extension. */
export interface Extensions {
  readonly basicConstraints?: { readonly isCa: boolean; readonly intermediatesMax: number };
  /** True if the key usage extension is present and does not allow signing certificates. */
  readonly mayNotSignCertificates?: boolean;
  /** The extended key usages. */
  readonly purposes?: readonly string[];
  readonly alternativeNames?: GeneralNames & { readonly id: string };
  readonly nameConstraints?: NameConstraints;
  readonly keyId?: string;
  readonly issuerKeyId?: string;
  readonly policies?: readonly string[];
  readonly policyMappings?: readonly (readonly [issuer: string, subject: string])[];
  /** Each of these three fields is the number of certificates that may follow before its constraint applies. */
  readonly requireExplicitPolicy?: number;
  readonly inhibitPolicyMapping?: number;
  readonly inhibitAnyPolicy?: number;
  readonly hasUnknownCritical?: true;
}

export function readExtensions(list: DerReader): Extensions {
  const extensions: Extensions = {};
  const seen = new Set<string>();
  while (!list.isEmpty) {
    const extension = list.enter();
    const [id, isCritical] = [extension.objectId(), extension.optionalBoolean()];
    if (seen.has(id)) throw new Error(`x509: certificate contains duplicate extension with OID ${quote(id)}`);
    seen.add(id);
    const { name, read, isNeverCritical } = parsers[id] ?? { name: 'extension', read: readUnknown };
    if (isCritical && isNeverCritical) throw new Error(`x509: ${name} incorrectly marked critical`);
    Object.assign(extensions, read(extension.enter(tag.octetString, name), isCritical));
  }
  return extensions;
}

interface ExtensionParser {
  readonly name: string;
  read(value: DerReader, isCritical: boolean): Extensions;
  readonly isNeverCritical?: true;
}

const readUnknown: ExtensionParser['read'] = (_, isCritical) => (isCritical ? { hasUnknownCritical: true } : {});
const hex = (value: DerReader, expected: number): string => value.next(expected).content.toString('hex');
/** Policy OIDs stay in hex, because their arcs can be arbitrarily large. */
const policyId = (value: DerReader): string => hex(value, tag.objectId);

const parsers: Readonly<Record<string, ExtensionParser>> = {
  '2.5.29.14': {
    name: 'subject key identifier',
    isNeverCritical: true,
    read: (value) => ({ keyId: hex(value, tag.octetString) }),
  },
  '2.5.29.15': {
    name: 'key usage',
    read(value) {
      const [first = 0, second = 0] = value.bitString().bytes;
      return { mayNotSignCertificates: (first !== 0 || second >= 0x80) && (first & 0x04) === 0 };
    },
  },
  '2.5.29.17': {
    name: 'subject alternative names',
    read(value, isCritical) {
      const id = value.peekEncoded().toString('latin1');
      const names = readAlternativeNames(value);
      return { alternativeNames: { ...names, id }, ...(names.knownCount === 0 && readUnknown(value, isCritical)) };
    },
  },
  '2.5.29.19': {
    name: 'basic constraints',
    read(value) {
      const fields = value.enter();
      const isCa = fields.optionalBoolean();
      const intermediatesMax = fields.has(tag.integer) ? fields.int64() : Number.POSITIVE_INFINITY;
      if (intermediatesMax < 0) throw value.malformed();
      return { basicConstraints: { isCa, intermediatesMax } };
    },
  },
  '2.5.29.30': {
    name: 'name constraints',
    read(value, isCritical) {
      const nameConstraints = readNameConstraints(value);
      return { nameConstraints, ...(!nameConstraints.isSupported && readUnknown(value, isCritical)) };
    },
  },
  '2.5.29.31': {
    name: 'CRL distribution points',
    read(value) {
      for (const point of value.enter().readAll((points) => points.enter()))
        if (point.has(constructedTag(0))) point.enter(constructedTag(0)).enter(constructedTag(0));
      return {};
    },
  },
  '2.5.29.32': {
    name: 'certificate policies',
    read(value) {
      const policies = value.enter().readAll((each) => policyId(each.enter()));
      if (new Set(policies).size < policies.length || policies.includes('')) throw value.malformed();
      return { policies };
    },
  },
  '2.5.29.33': {
    name: 'policy mappings',
    read(value) {
      const pairs = value.enter().readAll((each) => each.enter());
      return { policyMappings: pairs.map((pair) => [policyId(pair), policyId(pair)]) };
    },
  },
  '2.5.29.35': {
    name: 'authority key identifier',
    isNeverCritical: true,
    read(value) {
      const fields = value.enter();
      return fields.has(contextTag(0)) ? { issuerKeyId: hex(fields, contextTag(0)) } : {};
    },
  },
  '2.5.29.36': {
    name: 'policy constraints',
    read(value) {
      const fields = value.enter();
      return {
        ...(fields.has(contextTag(0)) && { requireExplicitPolicy: fields.int64(contextTag(0)) }),
        ...(fields.has(contextTag(1)) && { inhibitPolicyMapping: fields.int64(contextTag(1)) }),
      };
    },
  },
  '2.5.29.37': {
    name: 'extended key usages',
    read: (value) => ({ purposes: value.enter().readAll((each) => each.objectId()) }),
  },
  '2.5.29.54': { name: 'inhibit any policy', read: (value) => ({ inhibitAnyPolicy: value.int64() }) },
  '1.3.6.1.5.5.7.1.1': {
    name: 'authority info access',
    isNeverCritical: true,
    read(value) {
      value.enter().readAll((each) => each.enter().objectId());
      return {};
    },
  },
};
