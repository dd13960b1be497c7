/** The references of the client and of the recipes, from the comments in the code. */
import { errors } from '../../dist/wire/errors.js';
import { exportsOf, find } from './declarations.js';

const madeFromComments = 'It is generated from the doc comments in the source.';

/** `chapters` has titles for the folders that the names are declared in. */
const client = {
  entry: 'client/index.d.ts',
  head: [
    '# Client reference',
    `This page lists every export of \`quorate/client\`. ${madeFromComments} For an introduction, see the [client guide](../how-to/client.md).`,
  ],
  chapters: {
    client: 'Connections and errors',
    'client/channel': 'Connection states and credentials',
    'client/kv': 'Keys and transactions',
    'client/indexes': 'Indexed collections',
    'client/watch': 'Watches',
    'client/lease': 'Leases',
    'client/lock': 'Locks and elections',
    'client/admin': 'Cluster administration',
  },
};

const recipes = {
  entry: 'recipes/index.d.ts',
  head: [
    '# Recipes reference',
    `This page lists every export of \`quorate/recipes\`. ${madeFromComments} For an introduction, see the guides to [recipes](../how-to/recipes.md) and [services](../how-to/services.md). The client has [its own reference](client-reference.md).`,
  ],
  chapters: {
    'recipes/queue': 'Queues',
    'recipes/counters': 'Counters and rate limiters',
    'recipes/tasks': 'Tasks',
    'recipes/messages': 'Messages',
    'recipes/services': 'Services',
    'recipes/schedules': 'Schedules',
    'recipes/fleet': 'Fleets',
    'recipes/presence': 'Leadership and presence',
    recipes: 'Locks, barriers and Go-compatible queues',
  },
};

export const clientReference = () => pageOf(client, errorTable());
export const recipesReference = () => pageOf(recipes);

function pageOf({ entry, head, chapters }, tail = []) {
  const names = exportsOf(entry);
  /** Where a name is described, if one of the references does. */
  const placeOf = (name) => {
    const has = (each) => each.name === name;
    if (names.some(has)) return `#${name.toLowerCase()}`;
    return exportsOf(client.entry).some(has) ? `client-reference.md#${name.toLowerCase()}` : undefined;
  };
  const page = [...head];
  for (const [folder, title] of Object.entries(chapters)) {
    const inside = names.filter(({ module }) => module.slice(0, module.lastIndexOf('/')) === folder);
    page.push(`## ${title}`);
    for (const { module, name } of inside.sort(byImportance)) page.push(...sectionOf(find(module, name), placeOf));
  }
  return `${[...page, ...tail].join('\n\n')}\n`;
}

/** The entry points come first, then other classes, then types. */
const first = ['connect', 'Etcd', 'Namespace', 'Collection'];
const kinds = ['class', 'function', 'const', 'interface', 'type'];
const byImportance = (a, b) => rankOf(a) - rankOf(b) || a.name.localeCompare(b.name);

function rankOf({ module, name }) {
  const at = first.indexOf(name);
  return at >= 0 ? at : first.length + kinds.indexOf(find(module, name).kind);
}

function sectionOf(declaration, placeOf) {
  const { name, kind, code, comment } = declaration;
  const section = [`### ${name}`];
  if (kind !== 'class' && kind !== 'interface') section.push(fenced(code.replace(/^export (declare )?/, '')));
  if (comment !== '') section.push(markdown(comment));
  const { members, inherited } = allMembers(declaration, placeOf);
  if (inherited.length > 0)
    section.push(
      `Inherits the members of ${inherited.map((parent) => linkTo(parent, placeOf(parent))).join(' and ')}.`,
    );
  if (members.length > 0) section.push(members.map(item).join('\n'));
  return section;
}

const linkTo = (name, place) => (place === undefined ? `Node's \`${name}\`` : `[${name}](${place})`);

/** Members of parents that are not exported belong to the declaration itself. */
function allMembers({ module, members, parents }, placeOf) {
  const all = [...members];
  const inherited = [];
  for (const parent of parents) {
    const [, name, omitted = ''] = /^(?:Omit<)?(\w+)(?:<[^>]*>)?(.*)$/.exec(parent);
    const found = placeOf(name) === undefined ? find(module, name) : undefined;
    if (found === undefined) inherited.push(name);
    else {
      const inner = allMembers(found, placeOf);
      all.push(...inner.members.filter(({ signature }) => !omitted.includes(`'${nameOf(signature)}'`)));
      inherited.push(...inner.inherited);
    }
  }
  return { members: all, inherited: inherited.filter((name) => name !== 'Error') };
}

const nameOf = (signature) => /^(?:readonly |get |static )*(\w+)/.exec(signature)?.[1];

function item({ signature, comment }) {
  const plain = signature
    .replace(/^readonly |^get (?=\w)/, '')
    .replace(/^(\w+)\(\): (?=.)/, (whole, name) => (signature.startsWith('get ') ? `${name}: ` : whole))
    .replace(/ \| undefined$/, signature.includes('?:') ? '' : '$&');
  const text = comment === '' ? '' : `\n\n${markdown(comment)}`.replace(/\n(?=.)/g, '\n  ');
  return `- \`${plain}\`${text}`;
}

const fenced = (code) => `\`\`\`ts\n${code}\n\`\`\``;

/** In comments, lines belong to a paragraph until an empty one, and code is indented. */
function markdown(comment) {
  return comment
    .split('\n\n')
    .map((part) => (part.startsWith('    ') ? fenced(part.replace(/^ {4}/gm, '')) : part.replace(/\n(?!- ) */g, ' ')))
    .join('\n\n');
}

function errorTable() {
  const rows = Object.entries(errors).map(([name, { text }]) => `| \`${name}\` | ${text.replaceAll('|', '\\|')} |`);
  return [
    '## Error names',
    '`EtcdError.is(name)` accepts these names of server errors. The table quotes the message of each. ' +
      '[The API reference](v3-api.md#errors) explains what each error means.',
    ['| name | message |', '| --- | --- |', ...rows].join('\n'),
    '`snapshotLost` means that the member aborted a snapshot download, because the download kept it from freeing ' +
      'disk space. Start the download again.',
  ];
}
