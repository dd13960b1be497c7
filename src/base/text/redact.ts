/** Redacts passwords, tokens and URL credentials from the arguments, variables and messages in logs and pages. */
export const redacted = '***';

/** Matches flags and variables that hold secrets. Loose, because a name may be misspelled or another program's. */
const secretName = /pass|pwd|secret|credential|jwt|(?:^|[-_])(?:pw|user)$|[-_]auth[-_]token$/i;
/** The server's `--auth-token` is not a secret: it selects the token type. */
const tokenTypeFlag = /^(?:--?|ETCD_|QUORATE_)auth[-_]token$/i;

/** These admit a machine to a cluster that is being formed. The URL in `--discovery` ends with such a token. */
const joinTokenName = /(?:cluster|discovery)[-_]token$|^(?:-*|ETCD_|QUORATE_)discovery$/i;

export const isSecretName = (name: string): boolean =>
  (secretName.test(name) && !tokenTypeFlag.test(name)) || joinTokenName.test(name);

/**
 * Matches the text between `://` and `@`: a user with a password, or a token alone. A password may be unescaped, so it
 * may contain any character. Digits followed by a slash or a comma are a port, however.
 */
const urlUserinfo = /(:\/\/)(?:([^\s/:@[,]*:)(?!\d+[/,\s])(?:(?!:\/\/)\S){0,8192}|[^\s/:,]+)@/g;

/** Hides the credentials of all URLs in a message. */
export function withoutCredentials(message: string): string {
  return message.includes('@') ? message.replace(urlUserinfo, `$1$2${redacted}@`) : message;
}

/** Hides the credentials in a single value. Its password may have spaces, and a proxy's address needs no scheme. */
export function withoutPassword(value: string): string {
  return withoutCredentials(value).replace(
    /^((?:\w+:\/\/)?[^\s/:@[,]*:)(?!\/\/|\d+[/,])(?:(?!:\/\/).)*@/s,
    `$1${redacted}@`,
  );
}

/** Redacts the value of the flag or variable with this name. */
export const redactValue = (name: string, value: string): string =>
  value !== '' && isSecretName(name) ? redacted : withoutPassword(value);

export function redactArguments(argv: readonly string[]): string[] {
  return argv.map((argument, i) => {
    const before = argv[i - 1] ?? '';
    if (/^-[^=]+$/.test(before) && isSecretName(before)) return redacted;
    const [, flag, value] = /^(-[^=]+)=(.*)$/s.exec(argument) ?? [];
    return flag === undefined ? withoutPassword(argument) : `${flag}=${redactValue(flag, value ?? '')}`;
  });
}
