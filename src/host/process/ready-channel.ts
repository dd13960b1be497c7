/** The diagnostics channel that announces that a member serves clients, to the image's health check and `quorate dev`. */
export const readyChannel = 'quorate:ready';
