/** Starts the server. This module is loaded only after the options have been parsed. */

import { reopenOutputPipes } from '../../host/process/output-pipes.js';
import { honorNohup } from '../../host/process/signals.js';
import { launch } from './launch.js';
import { startConfigured } from './startup/start-member.js';
import { startProxy } from './startup/start-proxy.js';
import type { StartDecision } from './validation/server-config.js';

export function serve(start: StartDecision): Promise<void> {
  honorNohup('server');
  reopenOutputPipes();
  return launch(start, startConfigured, startProxy);
}
