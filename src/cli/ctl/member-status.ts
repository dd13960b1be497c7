/** `Maintenance.Status` for commands that must distinguish a configured quota from a member's estimate. */

import type { Method } from '../../base/message-table.js';
import { maintenanceService, type StatusResponse } from '../../gen/api.js';
import { exactQuotaField } from '../../wire/messages/status-request.js';

export const statusMethod: Method<{ readonly exactQuota: boolean }, StatusResponse> = {
  ...maintenanceService.status,
  request: { fields: () => [['exactQuota', exactQuotaField, 'bool', 'plain']] },
};
