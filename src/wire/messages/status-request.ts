/** An extra `StatusRequest` field, which etcd ignores. If set, a member without a quota reports -1, not an estimate. */
export const exactQuotaField = 1000;
