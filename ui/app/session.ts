/**
 * The current login. The token is only ever sent in the headers of the dashboard's own requests.
 *
 * Invariant: all that a tab holds was loaded with permissions that its user still has. A logout, another user's login
 * or a lost permission reloads the tab, so no page needs to clear its own state. A page therefore keeps what its user
 * has typed, chosen or collected in signals of its module, which outlast the page and end with the login.
 */
import { signal } from '@preact/signals';
import type { Access } from '../../src/http/ui-api/views';
import { losesAccess, type Rights } from './lost-access';
import { stored, storedSignal } from './storage';

// The token is stored per tab, and is discarded when the tab closes.
export const token = storedSignal(() => sessionStorage, 'quorate.token');
export const user = storedSignal(() => sessionStorage, 'quorate.user');
/** True if the cluster requires a login. */
export const mustLogIn = signal(false);

/** True if the user has asked to log in again while the current login is still valid. */
export const wantsLogin = signal(false);
export function askForLogin(): void {
  wantsLogin.value = true;
}

/** Why this tab was last reloaded, until the user dismisses that. */
export const reloadCause = storedSignal(() => sessionStorage, 'quorate.reloaded');

/** Set by a dialog while its job runs. */
export const job = { isRunning: false };
/** Not empty if a reload has ended a job, until the user dismisses that. */
export const interruptedJob = storedSignal(() => sessionStorage, 'quorate.interrupted');

let isReloading = false;
// Nobody may cancel the reload for the sake of a draft, and then read it. Chromium calls a window's listeners in the
// order in which they were added, so `main.tsx` imports this module first.
addEventListener('beforeunload', (event) => isReloading && event.stopImmediatePropagation());

/** What a tab takes through the reload after a lost permission. It is stored only while the tab reloads. */
interface Handover {
  readonly rights: Rights;
  readonly drafts: unknown;
}
const handover = storedSignal(() => sessionStorage, 'quorate.handover');

function reload(kept?: Handover): void {
  isReloading = true;
  handover.value = kept === undefined ? '' : JSON.stringify(kept);
  if (job.isRunning) interruptedJob.value = 'yes';
  document.body.style.display = 'none';
  location.reload();
}

/**
 * All tabs share a session, written `ID USER`, and each records the one in which it got its token. A logout or another
 * user's login ends it. A stored ID, unlike a message, also reaches a tab that was suspended or closed at that time.
 */
const sessionName = 'quorate.session';
const ownSession = storedSignal(() => sessionStorage, sessionName);
const sharedSession = () => stored(() => localStorage, sessionName);

function shareSession(session: string): void {
  storedSignal(() => localStorage, sessionName).value = session;
  ownSession.value = sharedSession();
}

/** Discards the token if another tab has ended its session. Returns whether it did. */
function dropEndedLogin(): boolean {
  if (token.value === '' || ownSession.value === sharedSession()) return false;
  token.value = '';
  user.value = '';
  return true;
}
const received: Handover | undefined =
  dropEndedLogin() || handover.value === '' ? undefined : JSON.parse(handover.value);
handover.value = '';
for (const event of ['storage', 'pageshow', 'visibilitychange'])
  addEventListener(event, () => dropEndedLogin() && reload());

export function startLogin(name: string, newToken: string): void {
  const isJoining = sharedSession().replace(/^\S* /, '') === name;
  shareSession(isJoining ? sharedSession() : `${crypto.getRandomValues(new Uint32Array(1))} ${name}`);
  token.value = newToken;
  user.value = name;
}

export function logOut(): void {
  reloadCause.value = '';
  shareSession('');
  token.value = '';
  user.value = '';
  reload();
}

/** The permissions with which this tab may have loaded data. */
let held: Rights | undefined = received?.rights;

let draftsFor: (rights: Rights) => unknown = () => undefined;

/** Sets what survives a lost permission, and returns what has survived the last one. It must be plain JSON. */
export function keepAcrossLostPermission<Kept>(select: (rights: Rights) => Kept): Kept | undefined {
  draftsFor = select;
  return received?.drafts as Kept | undefined;
}

/** Reloads the tab if it may hold data that `access` does not cover. */
export function checkAccess(access: Access): void {
  if (isReloading) return;
  // A login without a quorum opens no page with data, so a draft can wait for the same user's next login.
  if (access.login === 'local' && access.user === held?.user) return;
  if (held !== undefined && losesAccess(held, access)) {
    const isSameUser = held.user === access.user;
    reloadCause.value = isSameUser ? 'permissions' : '';
    reload(isSameUser ? { rights: access, drafts: draftsFor(access) } : undefined);
  }
  held = access;
}
