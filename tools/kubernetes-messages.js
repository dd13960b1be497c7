// @ts-check
/**
 * `node tools/kubernetes-messages.js`: writes `src/kubernetes/messages.ts`, the numbers, names and types of the fields of
 * the objects that kube-apiserver stores. It needs Go, which fetches the modules `k8s.io/api` and `k8s.io/apimachinery`.
 *
 * Numbers and types come from their protobuf descriptions. The tags of their Go structs tell how JSON writes each field.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root, tool } from './run.js';

const version = 'v0.34.1';
/** The versions in which objects are stored. */
const groups = [
  ...['core', 'admissionregistration', 'apps', 'autoscaling', 'batch', 'certificates', 'coordination', 'discovery'],
  ...['flowcontrol', 'networking', 'node', 'policy', 'rbac', 'scheduling', 'storage'],
];
const apiPackages = [
  ...groups.map((group) => `k8s.io/api/${group}/v1`),
  'k8s.io/api/autoscaling/v2',
  'k8s.io/api/networking/v1beta1',
];
const metaPackage = 'k8s.io/apimachinery/pkg/apis/meta/v1';
/** These have metadata, but are only requests or parts of other objects. */
const notStored = /^(Binding|ComponentStatus|Eviction|PodStatusResult|Scale)$|(TemplateSpec|ClaimTemplate)$/;

/** @type {Record<string, string>} Types that `protobuf.ts` decodes by itself. */
const builtIn = {
  ...{ string: 'string', bytes: 'bytes', bool: 'bool', int32: 'int', int64: 'int' },
  ...{ Time: 'Time', MicroTime: 'MicroTime', Duration: 'Duration', Quantity: 'Quantity', IntOrString: 'IntOrString' },
  ...{ RawExtension: 'Json', FieldsV1: 'Json', ExtraValue: 'Strings' },
};

/** @param {string} module */
function download(module) {
  const json = execFileSync('go', ['mod', 'download', '-json', `${module}@${version}`], { cwd: tmpdir() });
  return /** @type {[string, string]} */ ([module, JSON.parse(String(json)).Dir]);
}
const modules = ['k8s.io/api', 'k8s.io/apimachinery'].map(download);

/**
 * The bodies of a package's messages and structs, by name.
 *
 * @param {string} path
 */
function readPackage(path) {
  const [module = '', dir = ''] = modules.find(([name]) => path.startsWith(`${name}/`)) ?? [];
  const folder = join(dir, path.slice(module.length));
  const read = (/** @type {string} */ name) => readFileSync(join(folder, name), 'utf8').replace(/^\s*\/\/.*$/gm, '');
  const sources = readdirSync(folder).filter((name) => /(?<!_test|\.pb)\.go$/.test(name));
  const go = sources.map(read).join('\n');
  const bodies = (/** @type {string} */ text, /** @type {RegExp} */ pattern) =>
    new Map([...text.matchAll(pattern)].map(([, name = '', body = '']) => [name, body]));
  const group = /const GroupName = "(.*)"/.exec(go)?.[1];
  return {
    apiVersion: `${group && `${group}/`}${path.split('/').at(-1)}`,
    messages: bodies(read('generated.proto'), /^message (\w+) \{(.*?)^\}/gms),
    structs: bodies(go, /^type (\w+) struct \{$(.*?)^\}/gms),
  };
}
const packages = new Map([metaPackage, ...apiPackages].map((path) => [path, readPackage(path)]));

/** @type {Map<string, string>} */
const rows = new Map();

/**
 * Adds a message and all that it uses. Returns its name in the table.
 *
 * @param {string} from The package that names the type.
 * @param {string} type `PodSpec`, or `.k8s.io.api.core.v1.PodSpec`.
 * @returns {string}
 */
function addType(from, type) {
  const words = type.replace('.k8s.io.', '').split('.');
  const name = words.pop() ?? '';
  const path = words.length === 0 ? from : `k8s.io/${words.join('/')}`;
  if (Object.hasOwn(builtIn, name)) return builtIn[name] ?? '';
  const { messages, structs } = packages.get(path) ?? {};
  const body = messages?.get(name);
  if (body === undefined) throw new Error(`${path} has no message ${name}`);
  const short = [...path.split('/').slice(-2), name].filter((word) => word !== 'core' && word !== 'v1').join('.');
  if (rows.has(short)) return short;
  rows.set(short, '');
  const fields = [...body.matchAll(/(?:(optional|repeated) (\S+)|map<string, (\S+)>) (\w+) = (\d+)/g)];
  const row = fields.map(([, label, single, mapped, protoName = '', number = '']) => {
    const shape = label === 'repeated' ? '[' : label === undefined ? '{' : '';
    const own = addType(path, single ?? mapped ?? '');
    const json = jsonTag(structs?.get(name) ?? '', number, protoName);
    const isScalar = shape === '' && ['string', 'bytes', 'bool', 'int', 'IntOrString'].includes(own);
    return `${number}:${json.name}:${shape}${own}${isScalar && (json.showsZero || own === 'IntOrString') ? '!' : ''}`;
  });
  rows.set(short, row.join(' '));
  return short;
}

/**
 * @param {string} struct
 * @param {string} number
 * @param {string} protoName
 */
function jsonTag(struct, number, protoName) {
  const line = struct.split('\n').find((each) => new RegExp(`protobuf:"\\w+,${number}[,"]`).test(each)) ?? '';
  const [name = protoName, ...options] = /json:"([^"]*)"/.exec(line)?.[1]?.split(',') ?? [];
  // A pointer is stored only if it is set, so its zero means something.
  return { name, showsZero: /^\s*\w+\s+\*/.test(line) || !options.includes('omitempty') };
}

const kinds = apiPackages.flatMap((path) => {
  const { apiVersion, messages } = packages.get(path) ?? {};
  const stored = [...(messages ?? [])].filter(
    ([name, body]) => /ObjectMeta metadata/.test(body) && !notStored.test(name),
  );
  return stored.map(([name]) => [`${apiVersion} ${name}`, addType(path, name)]);
});
rows.set('Object', `1:metadata:${addType(metaPackage, 'ObjectMeta')}`);

const target = join(root, 'src', 'kubernetes', 'messages.ts');
writeFileSync(
  target,
  `// Generated by \`node tools/kubernetes-messages.js\` from k8s.io/api ${version}. Do not edit.

/** The message of each API version and kind. */
export const kinds: ReadonlyMap<string, string> = new Map(${JSON.stringify(kinds)});

/**
 * Each field is \`number:name:type\`. A field without a name is inlined. \`[\` before the type is a list, and \`{\` a map.
 * With \`!\`, a zero is shown too. \`Object\` is what is known of all other kinds.
 */
export const messages: Readonly<Record<string, string>> = ${JSON.stringify(Object.fromEntries([...rows].sort()), null, 2)};
`,
);
tool('biome', ['format', '--write', target]);
