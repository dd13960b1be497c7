// @ts-check
/**
 * `node tools/publish/pages.js`: rewrites the pages in the working directory for a release that is about to be
 * published. In the repository they explain how to install from a clone, because the sources name no address. The
 * workflow runs this on its own checkout, so that the packages and the site show the published addresses instead.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { edited } from '../edits.js';
import { chartName, imageName, repositoryUrl } from '../release/addresses.js';
import { installCommands, installInstructions } from './instructions.js';
import { clientPackage, serverPackage } from './npm-names.js';

/** @type {(command: string) => string} */
const block = (command) => `\`\`\`sh\n${command}\n`;

/** @type {[path: string, passage: RegExp, replacement: string][]} */
const edits = [
  ['README.md', /Quorate is not on npm yet\. In a clone:/, `${installInstructions}\n\nOr build it in a clone:`],
  [
    'README.md',
    /Save this as .* in the clone, .*/,
    `Run \`npm install ${serverPackage} ${clientPackage}\`, save this as \`hello.mts\`, and run \`node hello.mts\`:`,
  ],
  ['README.zh-CN.md', /项目尚未发布到 npm，/, ''],
  ['docs/how-to/install.md', /Nothing is published yet, so you build/, `${installInstructions}\n\nYou can also build`],
  ['docs/how-to/client.md', / It is not on npm yet, .*\n\n```sh\n.*\n/, `\n\n${block(installCommands['Client only'])}`],
  ['docs/how-to/helm.md', /No image is published, .*\n\n```sh\n.*\n/, block(installCommands.Helm)],
  ['docs/how-to/helm.md', /^helm install quorate deploy\S+/gm, installCommands.Helm],
  // With this release's version, a command that only scales an older cluster would also upgrade it.
  ['docs/how-to/helm.md', /(?<=^helm upgrade quorate )deploy\S+/gm, `oci://${chartName} --version INSTALLED_VERSION`],
];

if (repositoryUrl === undefined || imageName === undefined) {
  console.error('Error: set GITHUB_SERVER_URL, GITHUB_REPOSITORY and OCI_REGISTRY');
  process.exit(1);
}
for (const [path, passage, replacement] of edits)
  writeFileSync(path, edited(path, readFileSync(path, 'utf8'), [[passage, replacement]]));
