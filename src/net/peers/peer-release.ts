/**
 * Reports a peer that runs a release of Quorate with which this one cannot share a cluster. Such a peer is not shut out,
 * because that could cost the quorum in the middle of an upgrade.
 */
import { idToHex } from '../../base/ids.js';
import { fieldOf } from '../../base/text/json.js';
import { compareVersions, parseVersion, versionText } from '../../cluster/version.js';
import { getRequest, jsonOf } from '../../member/ports/peers.js';
import type { PeerHttp } from './peer-http.js';
import type { PeerStatus } from './peer-status.js';
import type { UrlPicker } from './peer-url.js';

const oldestRelease = { major: 0, minor: 8, patch: 0 };

/** The features of a peer do not tell 0.7.0 from 0.8.0, but this route names the release. etcd responds with 404. */
const request = getRequest('/quorate/member?seconds=0&minutes=0', 5000);

export function checkPeerRelease(http: PeerHttp, picker: UrlPicker, { id, log }: PeerStatus): void {
  const address = picker.pick();
  if (address === undefined) return;
  http.request(address, request, (response) => {
    if (!response.ok) return;
    const [, text = ''] = /^quorate (\S+)$/.exec(String(fieldOf(jsonOf(response), 'program'))) ?? [];
    const release = parseVersion(text);
    if (release === undefined || compareVersions(release, oldestRelease) >= 0) return;
    log.error('a peer runs a release of Quorate that is too old to share a cluster with this one', {
      'remote-peer-id': idToHex(id),
      'remote-peer-release': text,
      remedy: `upgrade all members to ${versionText(oldestRelease)} before you upgrade any of them further`,
    });
  });
}
