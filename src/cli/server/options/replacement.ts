/** Options for a member that replaces itself after it has lost its data. */

import { option } from './option.js';
import { boolean, text } from './value-types.js';

type ReplacementConfig = { readonly [Name in keyof typeof replacement]: (typeof replacement)[Name]['fallback'] };

export const replacement = {
  replaceLostMember: option(
    'replace-lost-member',
    false,
    boolean,
    'If this member starts without data while its cluster is running, it removes its old ID from the cluster, joins again as a learner, and then becomes a voter.',
  ),
  requireData: option(
    'require-data',
    false,
    boolean,
    'Refuse to start without data, instead of founding or joining a cluster. This catches a wrong path or volume.',
  ),
  rejoinAfterRemoval: option(
    'rejoin-after-removal',
    false,
    boolean,
    'If this member finds at startup that it has been removed from the cluster, it moves its old data aside and joins again. Needs --replace-lost-member.',
  ),
  replaceUser: option(
    'replace-user',
    'root',
    text,
    'User that the member logs in as for --replace-lost-member. It needs the root role.',
  ),
  replacePasswordFile: option('replace-password-file', '', text, 'File with the password for --replace-user.'),
  replaceCertFile: option(
    'replace-cert-file',
    '',
    text,
    'Client certificate that the member presents for --replace-lost-member. By default --client-cert-file, or else --cert-file.',
  ),
  replaceKeyFile: option('replace-key-file', '', text, 'Private key for --replace-cert-file.'),
  replaceTrustedCaFile: option(
    'replace-trusted-ca-file',
    '',
    text,
    "CA certificates for verifying the other members' client ports. By default --trusted-ca-file.",
  ),
};

export function* validateReplacement(config: ReplacementConfig): Generator<string, undefined> {
  if (config.rejoinAfterRemoval && !config.replaceLostMember)
    yield '--rejoin-after-removal needs --replace-lost-member';
  if (config.requireData && config.replaceLostMember) yield '--require-data conflicts with --replace-lost-member';
  if ((config.replaceCertFile === '') !== (config.replaceKeyFile === ''))
    yield '--replace-cert-file and --replace-key-file must be given together';
  if (config.replacePasswordFile !== '' && config.replaceUser === '')
    yield '--replace-password-file requires --replace-user';
}
