/** Shows the open key and its actions. */
import { useEffect, useState } from 'preact/hooks';
import { shellCommand } from '../../src/base/text/shell-word';
import { shownKey, textOf } from '../api/bytes';
import { canChange } from '../api/can-change';
import { hexOf } from '../api/ids';
import { usePolled } from '../api/polled';
import { t } from '../app/texts';
import { Command, CopyButton } from '../components/command';
import { showConfirmation } from '../components/confirmation';
import { duration, size, whole } from '../components/format';
import { leaseOf, secondsLeft } from '../leases/store';
import { hasQuorum } from '../live/facts';
import { deleteDialog, permanentDialog, restoreDialog, ttlDialog } from './actions';
import { lastChanges } from './changes';
import { draftOf } from './drafts';
import { Editor } from './editor';
import { keyFilter, updateFilter } from './filter';
import { isHidden, recognize } from './kubernetes';
import { ObjectValue } from './object';
import { type OpenKey, reread, showNewest, shownPast } from './open-key';
import { isDeletion, type Version } from './store';
import { Remnant } from './unsaved';
import { timeAgoOf, ValueText } from './value-text';

/** How often the open key is polled for changes. */
const rereadMs = 2000;

export function Value({ opened, onGone }: { opened: OpenKey; onGone: () => void }) {
  const { key, revision, versions, end, refusal } = opened;
  const name = shownKey(key);
  const [isEditing, setIsEditing] = useState(draftOf(name) !== undefined);
  useEffect(() => {
    if (isEditing) return;
    const timer = setInterval(() => !document.hidden && void reread(key), rereadMs);
    return () => clearInterval(timer);
  }, [key, isEditing]);

  // A draft outlasts a key that was deleted and compacted.
  const edited = isEditing && end !== 'reading' && revision === 0 ? draftOf(name)?.version : undefined;
  const known = versions.length === 0 && edited !== undefined ? [edited] : versions;
  const now = known[0];
  const [shown, ...older] = shownPast.value ?? known;
  if (now === undefined || shown === undefined)
    return <Missing name={name} isReading={end === 'reading'} refusal={refusal} isPast={revision !== 0} />;
  const isPast = shown !== now || revision !== 0;
  const found = recognize(name, shown.value);
  const text = isDeletion(shown) || isHidden(name, shown.value) ? undefined : textOf(shown.value);
  const restorable = isDeletion(shown) ? older[0] : isPast ? shown : undefined;
  const mayChange = canChange.value && hasQuorum.value && revision === 0;
  return (
    <section class="value" data-past={isPast}>
      <header>
        <h2>{name}</h2>
        {/* Keep the buttons mounted while editing, so that the focus can return to them. */}
        <div class="acts" hidden={isEditing}>
          {text !== undefined && found === undefined && <CopyButton kind="plain" text={text} />}
          {mayChange && restorable !== undefined && (
            <button type="button" onClick={() => showConfirmation(restoreDialog(restorable, now))}>
              {isDeletion(shown) ? t('Restore last value…') : t('Restore this value…')}
            </button>
          )}
          {mayChange && !isPast && !isDeletion(now) && (
            <>
              <button type="button" class="plain" onClick={() => showConfirmation(ttlDialog(now))}>
                TTL…
              </button>
              {now.lease !== '0' && (
                <button type="button" class="plain" onClick={() => showConfirmation(permanentDialog(now))}>
                  {t('Make permanent…')}
                </button>
              )}
              <button type="button" class="plain" onClick={() => showConfirmation(deleteDialog(now, onGone))}>
                {t('Delete…')}
              </button>
              {text !== undefined && (
                <button type="button" onClick={() => setIsEditing(true)}>
                  {t('Edit')}
                </button>
              )}
            </>
          )}
        </div>
        {isEditing && isPast && (
          <button type="button" onClick={leavePast}>
            {t('Continue editing')}
          </button>
        )}
        <Remnant name={name} />
      </header>
      <Facts shown={shown} isPast={isPast} />
      {isEditing && !isPast ? (
        <Editor
          version={now}
          onClose={() => setIsEditing(false)}
          onSaved={() => showNewest().then(() => setIsEditing(draftOf(name) !== undefined))}
        />
      ) : isDeletion(shown) ? (
        <p class="empty">{t('This key was deleted.')}</p>
      ) : (
        <>
          {found === undefined ? (
            <ValueText value={shown.value} changes={lastChanges([shown, ...older])} />
          ) : (
            <ObjectValue name={name} found={found} shown={shown} older={older} />
          )}
          <div class="under">
            <Command
              text={shellCommand(
                'quoratectl get',
                { decode: found !== undefined, consistency: !hasQuorum.value && 's', rev: isPast && shown.revision },
                shown.key,
              )}
            />
          </div>
        </>
      )}
    </section>
  );
}

function leavePast(): void {
  shownPast.value = undefined;
  if (keyFilter.value.revision !== 0) updateFilter({ revision: 0 });
}

function Facts({ shown, isPast }: { shown: Version; isPast: boolean }) {
  const { revision, version, value, lease } = shown;
  const ago = timeAgoOf(revision);
  return (
    <div class="facts">
      {ago !== undefined && (
        <span>
          {t('Changed')} <b>{ago}</b>
        </span>
      )}
      <span>{t(isPast ? 'As of revision {n}' : 'revision {n}', { n: whole(revision) })}</span>
      {!isDeletion(shown) && (
        <>
          <span>{t('version {n}', { n: whole(version) })}</span>
          <span>{size(value.length)}</span>
          <span>{lease === '0' ? t('no lease') : t('lease {id}', { id: hexOf(lease) })}</span>
        </>
      )}
      {lease !== '0' && !isPast && <Countdown key={lease} lease={lease} />}
    </div>
  );
}

function Countdown({ lease }: { lease: string }) {
  const { data } = usePolled(() => leaseOf(lease, false));
  return data === undefined ? null : <b>{t('expires in {time}', { time: duration(secondsLeft(data)) })}</b>;
}

interface MissingProps {
  readonly name: string;
  readonly isReading: boolean;
  readonly refusal: string;
  readonly isPast: boolean;
}

function Missing({ name, isReading, refusal, isPast }: MissingProps) {
  return (
    <section class="value">
      <header>
        <h2>{name}</h2>
        <Remnant name={name} />
      </header>
      <div class="empty">
        {refusal !== '' ? (
          <>
            <p>
              {refusal.includes('permission denied')
                ? t('You do not have permission to read this.')
                : t('This key could not be read.')}
            </p>
            <code>{refusal}</code>
          </>
        ) : (
          !isReading && <p>{isPast ? t('This key did not exist at that revision.') : t('This key does not exist.')}</p>
        )}
      </div>
    </section>
  );
}
