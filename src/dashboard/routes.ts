/**
 * The endpoints below `/quorate/`, for the page and for everybody else. They only read, and each caller sees what its
 * user may see. `docs/http-api.md` describes them.
 */
import type { Caller } from '../auth/caller.js';
import type { KeyRange } from '../auth/key-range.js';
import { type JsonOut, jsonText } from '../base/json.js';
import type { AccessRules } from '../http/access.js';
import {
  errorResponse,
  type Handler,
  type HttpRequest,
  type HttpResponse,
  jsonResponse,
  type Respond,
} from '../http/message.js';
import { credentialsOf } from '../http/root-refusal.js';
import { onlyGet } from '../http/router.js';
import type { Assembled } from '../member/assembly.js';
import { type ErrorName, errors } from '../wire/errors.js';
import { askAll, membersJson } from './all-members.js';
import { foreignPage } from './browsers.js';
import { ClusterViews, type Instruments, memberPath } from './cluster-view.js';
import { folderView } from './folder-view.js';
import { historyView } from './history-view.js';
import { locksView } from './locks-view.js';
import { memberView, wantedOf } from './member-view.js';
import { pageHeaders } from './page.js';
import { Query } from './query.js';
import { sizeView } from './size-view.js';

type HttpRoute = readonly [path: string, handler: Handler];

/** What a member tells of itself to those with the role root, because it names keys and paths. */
const told: Readonly<Record<string, (instruments: Instruments) => JsonOut>> = {
  slow: ({ slowRequests }) => slowRequests.newest,
  configuration: ({ settings }) => settings,
};

const keyViews = { keys: folderView, size: sizeView, history: historyView, locks: locksView };

const peerRules: AccessRules = { cors: [], hostWhitelist: [] };

/** For other members. */
export function peerViewRoutes(assembled: Assembled, instruments: Instruments): readonly HttpRoute[] {
  const { guard } = assembled;
  const forRoot = forUsers(assembled, peerRules, (caller) => guard.root(caller) ?? []);
  const view = (query: string) => jsonText(memberView(assembled, instruments.recorder, wantedOf(query)));
  return [
    [memberPath, onlyGet(({ query }, respond) => respond(jsonResponse(view(query))))],
    ...Object.entries(told).map(
      ([name, own]): HttpRoute => [
        `${memberPath}/${name}`,
        forRoot((_, respond) => respond(jsonResponse(jsonText(own(instruments))))),
      ],
    ),
  ];
}

export function viewRoutes(assembled: Assembled, instruments: Instruments, rules: AccessRules): readonly HttpRoute[] {
  const { store, leases, restoring, member, guard } = assembled;
  const { chores, recorder } = instruments;
  const clusterViews = new ClusterViews(assembled, instruments);
  const forReaders = forUsers(assembled, rules, (caller) => guard.readable(caller));
  const forRoot = forUsers(assembled, rules, (caller) => guard.root(caller) ?? []);
  return [
    [
      '/quorate/cluster',
      forReaders(({ query }, respond) => clusterViews.get(query, (json) => respond(viewResponse(json)))),
    ],
    [
      '/quorate/events',
      forReaders((_, respond) => respond(viewResponse(jsonText({ events: recorder.events.newest })))),
    ],
    ...Object.entries(keyViews).map(
      ([name, view]): HttpRoute => [
        `/quorate/${name}`,
        forReaders(({ query }, respond, readable) => {
          if (restoring.active) return respond(busyRestoring);
          const asked = new Query(query);
          if (Number.isNaN(asked.limit)) return respond(errorResponse(400, 'limit is not a number'));
          view({ store, leases, readable, chores, nowMs: () => member.nowMs() }, asked, (found) =>
            respond(
              'json' in found ? viewResponse(jsonText(found.json)) : errorResponse(found.status ?? 400, found.fault),
            ),
          );
        }),
      ],
    ),
    ...Object.entries(told).map(
      ([name, own]): HttpRoute => [
        `/quorate/${name}`,
        forRoot(({ headers }, respond) =>
          askAll(
            assembled,
            { path: `${memberPath}/${name}`, token: headers.authorization },
            jsonText(own(instruments)),
            (answers) => respond(viewResponse(`{"members":${membersJson(answers, 'told')}}`)),
          ),
        ),
      ],
    ),
  ];
}

type UserHandler = (request: HttpRequest, respond: Respond, readable: readonly KeyRange[]) => void;
/** The keys that a caller may read, or why it may not ask. */
type Allow = (caller: Caller) => readonly KeyRange[] | ErrorName;

/** Handles requests of users, or of everybody while there are none. */
function forUsers({ guard, member, members }: Assembled, rules: AccessRules, allow: Allow) {
  return (handle: UserHandler): Handler =>
    onlyGet((request, respond) => {
      const clientUrls = members.list().flatMap((each) => (rules === peerRules ? each.peerUrls : each.clientUrls));
      const foreign = foreignPage(request, { rules, hasUsers: !guard.isOpen, clientUrls });
      if (foreign !== undefined) return respond(errorResponse(403, foreign));
      // A browser presents its certificate whichever page asks, so it names no user here, nor in the JSON gateway.
      const credentials = credentialsOf({ ...request, commonName: undefined });
      const answer = () => {
        const caller = guard.identify(credentials);
        const readable = typeof caller === 'string' ? caller : allow(caller);
        if (typeof readable === 'string') return respond(refusalOf(readable));
        const { isOpen, revision } = guard;
        // A search takes many turns. If permissions have changed meanwhile, it begins again with the new ones.
        const isCurrent = () => guard.isOpen || (!isOpen && guard.revision === revision);
        handle(request, (response) => (isCurrent() ? respond(response) : answer()), readable);
      };
      // This member may not have applied the user's login yet.
      if (guard.loginEntry(credentials) <= member.applied) answer();
      else member.readIndex({ confirmed: answer, failed: (error) => respond(errorResponse(503, errors[error].text)) });
    });
}

const refusalOf = (error: ErrorName) => errorResponse(error === 'permissionDenied' ? 403 : 401, errors[error].text);

const busyRestoring = errorResponse(503, 'this member is replacing its data with a snapshot');

function viewResponse(json: string): HttpResponse {
  const { status, headers, body } = jsonResponse(json);
  return { status, headers: { ...pageHeaders, 'Cache-Control': 'no-store', ...headers }, body };
}
