/** Loads the users and roles page when it is opened, because few visits need it. */
import { signal } from '@preact/signals';
import type { ComponentType } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { t } from '../app/texts';

const loaded = signal<ComponentType | undefined>(undefined);

export function Users() {
  const [hasFailed, setHasFailed] = useState(false);
  useEffect(() => {
    import('./accounts-page').then(
      ({ AccountsPage }) => (loaded.value = AccountsPage),
      () => setHasFailed(true),
    );
  }, []);
  const Page = loaded.value;
  if (Page !== undefined) return <Page />;
  return (
    <div class="page">
      <header>
        <h1>{t('Users and roles')}</h1>
      </header>
      {hasFailed && <p role="alert">{t('This page could not be loaded. Reload it when the member responds.')}</p>}
    </div>
  );
}
