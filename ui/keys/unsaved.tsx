/** Shows the way back to text that the user has typed and not saved. */
import { linkTo } from '../app/route';
import { t } from '../app/texts';
import { discard, drafts, newKeyDraft, remnants } from './drafts';

/** The option of the route at which a new key is edited. A link to a key lacks it, so no draft hides that key. */
export const newKeyOption = 'new';

/** Links to the drafts that are not on the screen. */
export function UnsavedLinks({ path, isNew }: { path: string; isNew: boolean }) {
  const keys = [...new Set([...drafts.value.keys(), ...remnants.value.keys()])];
  const others = keys.filter((id) => id !== newKeyDraft && (isNew || id !== path));
  const unborn = isNew ? undefined : drafts.value.get(newKeyDraft);
  if (others.length === 0 && unborn === undefined) return null;
  return (
    <p class="unsaved">
      <span class="quiet">{t('Unsaved:')}</span>
      {unborn !== undefined && (
        <a href={linkTo('keys', path, newKeyOption)}>
          {t('New key')} {unborn.name}
        </a>
      )}
      {others.map((key) => (
        <a key={key} href={linkTo('keys', key)}>
          {key}
        </a>
      ))}
    </p>
  );
}

/** What is left of a draft after a lost permission. It cannot be saved, because it lacks the rest of the value. */
export function Remnant({ name }: { name: string }) {
  const text = remnants.value.get(name);
  if (text === undefined) return null;
  return (
    <div class="theirs remnant">
      <label>
        <b>{t('What you had typed, without the stored text:')}</b>
        <textarea readOnly rows={4} spellcheck={false}>
          {text}
        </textarea>
      </label>
      <button type="button" onClick={() => discard(remnants, name)}>
        {t('Discard')}
      </button>
    </div>
  );
}
