/** The diagnostics channel that tells other code in this process that the server is ready, such as the image's health check. */
export const readyChannel = 'quorate:ready';
