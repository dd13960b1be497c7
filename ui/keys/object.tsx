/** Shows a Kubernetes object: its kind, its fields, its last change and its raw bytes. */
import { signal } from '@preact/signals';
import type { StoredObject } from '../../src/kubernetes/stored';
import { bytesOf, fromBase64, textOf } from '../api/bytes';
import { t } from '../app/texts';
import { CopyButton } from '../components/command';
import { changesOf, lastChanges } from './changes';
import { FieldChanges } from './field-changes';
import { isHidden, labelOf, objectText, type Recognized, revealedKey, showsManagedFields } from './kubernetes';
import { isDeletion, type Version } from './store';
import { ValueText } from './value-text';

type View = 'fields' | 'changes' | 'stored';

interface ObjectProps {
  readonly name: string;
  readonly found: Recognized;
  readonly shown: Version;
  /** Newest first. */
  readonly older: readonly Version[];
}

const selection = signal<{ readonly name: string; readonly view: View } | undefined>(undefined);

export function ObjectValue(props: ObjectProps) {
  const { name, found } = props;
  const chosen = selection.value?.name === name ? selection.value.view : 'fields';
  const choose = (view: View) => {
    selection.value = { name, view };
  };
  const views = [
    ['fields', t('Fields')],
    ['changes', t('Changes')],
    ['stored', t('Raw')],
  ] as const;
  return (
    <div class="object">
      <div class="kind">
        <b>{labelOf(found)}</b>
        <span class="quiet">{aboutOf(found)}</span>
      </div>
      <div class="views">
        {found.state === 'object' && (
          <>
            <div class="pair">
              {views.map(([view, label]) => (
                <button key={view} type="button" aria-pressed={view === chosen} onClick={() => choose(view)}>
                  {label}
                </button>
              ))}
            </div>
            <label class="quiet">
              <input
                type="checkbox"
                checked={showsManagedFields.value}
                onChange={(event) => {
                  showsManagedFields.value = event.currentTarget.checked;
                }}
              />{' '}
              {t('All metadata')}
            </label>
            <CopyButton kind="plain" text={objectText(name, found)} />
          </>
        )}
        {found.isSecret && found.state !== 'loading' && <RevealButton name={name} />}
      </div>
      <Content {...props} view={chosen} />
    </div>
  );
}

export function RevealButton({ name }: { name: string }) {
  const isRevealed = revealedKey.value === name;
  const toggle = () => {
    revealedKey.value = isRevealed ? undefined : name;
  };
  return (
    <button type="button" onClick={toggle}>
      {isRevealed ? t('Hide secret') : t('Show secret')}
    </button>
  );
}

function aboutOf(found: Recognized): string {
  if (found.state === 'object') return `${found.apiVersion}, ${found.encoding}`;
  if (found.state === 'malformed') return found.reason;
  if (found.state === 'loading') return '';
  return t('Provider {provider}, key {key}. Only kube-apiserver can decrypt it.', {
    provider: found.provider,
    key: found.keyName,
  });
}

function Content({ name, found, shown, older, view }: ObjectProps & { view: View }) {
  if (found.state === 'loading') return null;
  if (found.state !== 'object' || view === 'stored') {
    if (isHidden(name, shown.value)) return <p class="empty">{t('The raw bytes contain the secret.')}</p>;
    return <ValueText value={shown.value} changes={new Map()} />;
  }
  if (view === 'fields')
    return (
      <>
        {found.isSecret && !isHidden(name, shown.value) && <SecretTexts object={found} />}
        <ValueText value={bytesOf(objectText(name, found))} changes={lastChanges([shown, ...older])} />
      </>
    );
  const [before] = older;
  if (shown.version > 1 && before === undefined)
    return <p class="empty">{t('The previous version is not available.')}</p>;
  const was = before === undefined || isDeletion(before) || shown.version === 1 ? undefined : before.value;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, so the keyboard must reach it.
    <section class="detail" aria-label={t('Changes')} tabIndex={0}>
      <FieldChanges changes={changesOf(name, was, shown.value)} />
    </section>
  );
}

/** Shows a Secret's data decoded, since most of it is text. The field view keeps it in base64, like kubectl. */
function SecretTexts({ object }: { object: StoredObject }) {
  const texts = Object.entries(object.fields.data ?? {}).flatMap(([name, encoded]) => {
    const text = textIn(encoded);
    return text === undefined ? [] : [[name, text] as const];
  });
  if (texts.length === 0) return null;
  return (
    <dl class="secrets" tabIndex={0}>
      {texts.map(([name, text]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{text}</dd>
        </div>
      ))}
    </dl>
  );
}

function textIn(encoded: unknown): string | undefined {
  try {
    return typeof encoded === 'string' ? textOf(fromBase64(encoded)) : undefined;
  } catch {
    return undefined;
  }
}
