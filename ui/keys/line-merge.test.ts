// Proves: when two changes of a text are merged, a line that only one side changed stays, and stays in its section.
import { deepEqual, doesNotMatch, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../src/base/fixtures/seeds';
import type { Random } from '../../src/base/random';
import { mergeLines } from './line-merge';

test('changes of different lines are all kept', () => {
  forSeeds(500, (random) => {
    const base = Array.from({ length: 1 + random.below(30) }, (_, i) => {
      const line = `line ${i}`;
      // Every second line stays, so that no two changes touch.
      const owner = i % 2 === 1 ? random.pick(['me', 'them']) : '';
      return { line, owner, change: random.pick([[], [`${line}!`], [line, `after ${line}`]]) };
    });
    const by = (...who: string[]) =>
      base.flatMap(({ line, owner, change }) => (who.includes(owner) ? change : line)).join('\n');
    const found = mergeLines(by(), by('me'), by('them'));
    deepEqual([found?.conflicts, found?.text(new Set())], [[], by('me', 'them')]);
  });
});

test('somebody chooses where both changed a line', () => {
  const found = mergeLines('a\nb\n', 'a\nmine\n', 'a\n');
  ok(found);
  deepEqual(found.conflicts, [{ name: '#2', mine: 'mine', theirs: undefined }]);
  deepEqual([found.text(new Set()), found.text(new Set(['#2']))], ['a\nmine\n', 'a\n']);
});

test('the same change on both sides is made once', () => {
  const found = mergeLines('a\nb', 'a\nnew\nb', 'a\nnew\nb');
  deepEqual([found?.conflicts, found?.text(new Set())], [[], 'a\nnew\nb']);
});

test('a merge that would set a field twice is refused', () => {
  equal(mergeLines('a: 1\nb: 2', 'x: 1\na: 1\nb: 2', 'a: 1\nb: 2\nx: 2'), undefined);
});

test('two changes in one run of equal lines are not merged', () => {
  const lines = (text: string) => text.replaceAll(' ', '\n');
  equal(mergeLines(lines('0 0 0 0 0 0 1'), lines('1 0 0 0 0 0 1'), lines('0 0 1 0 0 0 1')), undefined);
});

test('a text of more than 2,000 lines is not merged', () => {
  equal(mergeLines('a', 'a\n'.repeat(2000), 'b'), undefined);
});

type Fields = ReadonlyMap<string, string>;
type Sections = readonly (readonly [name: string, fields: Fields])[];
type Format = (name: string, fields: readonly string[]) => string;

const indented = (fields: readonly string[], indent: string) => fields.map((field) => `${indent}${field}\n`).join('');
const nested: Record<string, Format> = {
  yaml: (name, fields) => `${name}:\n${indented(fields, '  ')}`,
  'a list': (name, fields) => `- name: ${name}\n${indented(fields, '  ')}`,
  ini: (name, fields) => `[${name}]\n${indented(fields, '')}\n`,
  braces: (name, fields) => `service ${name} {\n${indented(fields, '\t')}}\n`,
};
/** Nothing shows which lines belong together, or the headings are all the same. */
const flat: Record<string, Format> = {
  comments: (name, fields) => `# ${name}\n${indented(fields, '')}`,
  documents: (name, fields) => `---\nname: ${name}\nspec:\n${indented(fields, '  ')}`,
  tables: (name, fields) => `[[service]]\nname = ${name}\n${indented(fields, '')}`,
};

const textOf = (sections: Sections, format: Format): string =>
  sections
    .map(([name, fields]) =>
      format(
        name,
        [...fields].map(([field, value]) => `${field}: ${value}`),
      ),
    )
    .join('');

/** Few values, so that most lines repeat. */
const someFields = (random: Random): Fields =>
  new Map(['enabled', 'replicas', 'tls'].map((field) => [field, String(random.oneIn(5) ? random.below(3) : 0)]));

type Edit = (name: string, fields: Fields) => Sections;

function someEdit(random: Random, kinds: readonly string[]): Edit {
  const [field, value, added] = [random.pick(['enabled', 'replicas', 'tls']), random.below(5), someFields(random)];
  const kind = random.pick(kinds);
  return (name, fields) => {
    if (kind === 'set') return [[name, new Map(fields).set(field, String(value))]];
    if (kind === 'add field') return [[name, new Map(fields).set('extra', String(value))]];
    if (kind === 'remove field') return [[name, new Map([...fields].filter(([each]) => each !== field))]];
    if (kind === 'remove') return [];
    return [
      [name, fields],
      [`after-${name}`, added],
    ];
  };
}

/** Each side edits sections of its own. `gap` sections stay as they are after each one that may be edited. */
function someMerge(random: Random, format: Format, kinds: readonly string[], gap: number) {
  const plan = Array.from({ length: 4 + random.below(8) }, (_, at) => ({
    name: `s${at}`,
    fields: someFields(random),
    owner: at % (gap + 1) === 0 ? random.pick(['me', 'them', '']) : '',
    edit: someEdit(random, kinds),
  }));
  const by = (...who: string[]) =>
    textOf(
      plan.flatMap(({ name, fields, owner, edit }) => (who.includes(owner) ? edit(name, fields) : [[name, fields]])),
      format,
    );
  const merge = mergeLines(by(), by('me'), by('them'));
  return { found: merge?.conflicts.length === 0 ? merge.text(new Set()) : undefined, both: by('me', 'them') };
}

const allKinds = ['set', 'set', 'add field', 'remove field', 'add', 'remove'];

for (const [name, format] of Object.entries({ ...nested, ...flat }))
  test(`${name}: a merge without a conflict has each change in its own section`, () => {
    forSeeds(400, (random) => {
      const { found, both } = someMerge(random, format, allKinds, 0);
      if (found !== undefined) equal(found, both);
    });
  });

for (const [name, format] of Object.entries(flat))
  test(`${name}: changed values of sections that lie apart are seldom a conflict`, () => {
    const merged: boolean[] = [];
    forSeeds(200, (random) => {
      const { found, both } = someMerge(random, format, ['set'], 1);
      merged.push(found === both);
    });
    const conflicts = merged.filter((isMerged) => !isMerged).length;
    ok(conflicts <= 2 + merged.length / 50, `${conflicts} of ${merged.length}`);
  });

for (const [name, format] of Object.entries(nested))
  test(`${name}: changes of sections that lie apart are never a conflict`, () => {
    forSeeds(300, (random) => {
      const { found, both } = someMerge(random, format, allKinds, 1);
      equal(found, both);
    });
  });

test('a change stays in its section while the other side adds one before it and removes one after it', () => {
  const yaml = (services: Record<string, number>) =>
    Object.entries(services)
      .map(([name, replicas]) => `${name}:\n  enabled: true\n  replicas: ${replicas}\n  tls: true\n`)
      .join('');
  const found = mergeLines(
    yaml({ web: 1, api: 2, cache: 2, mail: 1, search: 3 }),
    yaml({ web: 1, api: 2, cache: 9, mail: 1, search: 3 }),
    yaml({ web: 1, api: 2, jobs: 2, cache: 2, search: 3 }),
  );
  deepEqual([found?.conflicts, found?.text(new Set())], [[], yaml({ web: 1, api: 2, jobs: 2, cache: 9, search: 3 })]);
});

test('a nested field is not set twice, and a line that one side moved and the other removed does not return', () => {
  equal(mergeLines('s:\n a: 1\n b: 2', 's:\n x: 1\n a: 1\n b: 2', 's:\n a: 1\n b: 2\n x: 2'), undefined);
  equal(mergeLines('a\nb\nc\nd', 'b\nc\nd\na', 'b\nc\nd'), undefined);
});

test('an item that one side removed does not return because the other made it look like the next', () => {
  const item = (image: number, name: string) => `  - image: app:${image}\n    name: ${name}\n`;
  const list = (...items: string[]) => `containers:\n${items.join('')}`;
  const web = item(2, 'web');
  equal(mergeLines(list(item(1, 'legacy'), web), list(web), list(item(2, 'legacy'), web)), undefined);
});

test('a line that one side removed does not return because the other moved it, and added its like elsewhere', () => {
  const items = (names: string) => names.replace(/(\w+) ?/g, '  - $1\n');
  const lists = (admins: string, readers: string) => `admins:\n${items(admins)}readers:\n${items(readers)}`;
  equal(mergeLines(lists('eve ann bob', 'cy'), lists('ann bob', 'cy'), lists('ann bob eve', 'cy eve')), undefined);
});

const sortedKeys: Format = (name, fields) => `- ${[...fields, `name: ${name}`].join('\n  ')}\n`;

for (const [name, format] of Object.entries({ ...nested, sortedKeys }))
  test(`${name}: a removed section returns only by a choice, whatever the other side did to it`, () => {
    forSeeds(300, (random) => {
      const base: Sections = Array.from({ length: 2 + random.below(3) }, (_, at) => [`s${at}`, someFields(random)]);
      const at = random.below(base.length);
      const rest = base.toSpliced(at, 1);
      const edited = someEdit(random, ['set', 'add field', 'remove field'])(`s${at}`, base[at]?.[1] ?? new Map());
      const theirs = random.oneIn(2) ? base.toSpliced(at, 1, ...edited) : [...rest, ...base.slice(at, at + 1)];
      const withRevision = (sections: Sections, n: number) => `rev: ${n}\nkind: list\n${textOf(sections, format)}`;
      // With 1, the revision is no conflict.
      const merge = mergeLines(withRevision(base, 1), withRevision(rest, 2), withRevision(theirs, random.pick([1, 3])));
      doesNotMatch(merge?.text(new Set()) ?? '', new RegExp(`\\bs${at}\\b`));
    });
  });
