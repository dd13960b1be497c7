// Proves: each example of `docs/how-to/languages.md` works in an empty folder as it is printed. Only the port is changed.
import { equal, match } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { textOf } from '../../../tools/docs/code-blocks.js';
import { startMember } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { tempDir } from '../../harness/scope.js';
import { pasted } from '../../harness/shells.js';

const sections = textOf('docs/how-to/languages.md').split(/^## /m);

for (const language of ['Go', 'Python', 'Java', 'curl']) {
  test(language, async (t) => {
    const member = await startMember(t);
    const text = sections.find((each) => each.startsWith(`${language}\n`)).replaceAll('2379', new URL(member.url).port);
    const cwd = tempDir(t);
    for (const [, name, code] of text.matchAll(/Save this as `(.+?)`.*?```\w+\n(.*?)```/gs))
      writeFileSync(join(cwd, name), code);
    const [, commands] = /```sh\n(.*?)```/s.exec(text);
    // The braces make the shell read all lines before a program can take them as its input.
    match(await outputOf(pasted('zsh', `{\n${commands}}`), { cwd, group: true }), /hello\n$/);
    equal((await member.connect().get('greeting')).text(), 'hello');
  });
}
