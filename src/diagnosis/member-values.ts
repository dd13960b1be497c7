/** The values with which advice names a member, and the commands that act on it. */
import { shellCommand } from '../base/text/shell-word.js';
import type { MemberState } from './state.js';
import type { Values } from './template.js';

export function reachabilityCommand(member: Pick<MemberState, 'peerUrls'> | undefined): string {
  const url = member?.peerUrls[0] ?? '';
  const tls = url.startsWith('https:') ? ' --cacert PEER_CA_FILE --cert PEER_CERT_FILE --key PEER_KEY_FILE' : '';
  return shellCommand(`curl${tls}`, `${url}/version`);
}

export function memberValues(member: MemberState): Values {
  const { id, name, fullName = name, endpoint, peerUrls, isLearner, error = '' } = member;
  return {
    ...{ name, endpoint, fault: error, peerUrls: peerUrls.join() },
    remove: shellCommand('quoratectl member remove', id),
    add: shellCommand('quoratectl member add', fullName, {
      'peer-urls': peerUrls.join(),
      ...(isLearner && { learner: true }),
    }),
    read: shellCommand('quoratectl get KEY --consistency=s', { endpoints: endpoint }),
    reach: reachabilityCommand(member),
  };
}
