/** The diagnostics channel that announces readiness in-process, for example to the image's health check. */
export const readyChannel = 'quorate:ready';
