/**
 * The client port of a member that cannot serve yet. It has the dashboard, which says what the member waits for, and
 * the probes. Every other request waits. That includes `/version`, because the TCP gateway and many clients take a
 * response to it to mean that the member serves.
 */
import type { Logger } from '../base/logger.js';
import { type AccessRules, withAccess } from './access.js';
import type { Serve } from './exchange.js';
import { router } from './router.js';
import { type Page, pageRoutes, withRootRedirect } from './ui-api/page.js';
import type { Startup } from './ui-api/views.js';

const probePath = /^\/(health|(livez|readyz)(\/\w+)?)$/;
const pagePath = /^\/(ui(\/[\w.-]*)?)?$/;

export interface StartingPortDeps {
  readonly page: Page | undefined;
  readonly rules: AccessRules;
  readonly log: Logger;
  /** What the metrics port serves now. */
  probes(): Serve | undefined;
  startup(): Startup;
}

export interface StartingPort {
  readonly serve: Serve;
  servesPath(path: string): boolean;
}

export function startingPort({ page, rules, log, probes, startup }: StartingPortDeps): StartingPort {
  const pages = withRootRedirect(router(new Map(page && pageRoutes(page, startup))));
  const route: Serve = (exchange) => ((probePath.test(exchange.head.path) && probes()) || pages)(exchange);
  // The users are not known for sure yet, so the rules for a cluster without any apply.
  const serve = withAccess(rules, { hasUsers: () => false, clientUrls: () => [] }, log, route);
  return {
    serve,
    servesPath: (path) => (probePath.test(path) ? probes() !== undefined : page !== undefined && pagePath.test(path)),
  };
}
