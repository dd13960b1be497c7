/** `Maintenance.Status` for commands that must distinguish a configured quota from a member's estimate. */
import { exactQuotaField } from '../../apply/quota.js';
import type { Method } from '../../base/message-table.js';
import { maintenanceService, StatusRequest, type StatusResponse } from '../../gen/api.js';

export const statusMethod: Method<{ readonly exactQuota: boolean }, StatusResponse> = {
  ...maintenanceService.status,
  request: { name: StatusRequest.name, fields: () => [['exactQuota', exactQuotaField, 'bool', 'plain']] },
};
