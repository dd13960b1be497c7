// @ts-check
/** The commands that install a published release, for its notes and its manual. The rehearsal runs each of them. */
import { chartName, imageName, repositoryUrl } from '../release/addresses.js';
import { version } from '../release/targets.js';
import { clientPackage, serverPackage } from './npm-names.js';

const downloads = `${repositoryUrl}/releases/download/v${version}`;
const deb = `quorate_${version}_amd64.deb`;

export const installCommands = {
  npx: `npx --package=${serverPackage}@${version} quorate`,
  npm: `npm install --global ${serverPackage}@${version}`,
  'Client only': `npm install ${clientPackage}@${version}`,
  Docker: `docker run -p 127.0.0.1:2379:2379 -v quorate:/var/lib/quorate ${imageName}:${version}`,
  Helm: `helm install quorate oci://${chartName} --version ${version}`,
  Debian: `curl -fsSLO ${downloads}/${deb} && apt install ./${deb}`,
  Archive: `curl -fsSL ${downloads}/quorate-${version}-linux-amd64.tar.gz | tar -xz -C /opt`,
};

const labelled = Object.entries(installCommands).map(([label, command]) => `${label}:\n\n\`\`\`sh\n${command}\n\`\`\``);

export const installInstructions = `Choose one of these commands. On Arm, replace \`amd64\` with \`arm64\`.

${labelled.join('\n\n')}

[The release](${repositoryUrl}/releases/tag/v${version}) has all files, with checksums and bills of materials.`;

export const releaseNotes = `Read [the changelog](${repositoryUrl}/blob/v${version}/CHANGELOG.md) before you upgrade.

${installInstructions}
`;
