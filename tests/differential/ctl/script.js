/**
 * Reads a script: command lines as one types them in a shell, with `etcdctl` for either program.
 *
 *     etcdctl put a 1
 *     etcdctl get a -w *                       # once in each format
 *     lines 'put a' | etcdctl ...              # `lines` prints its arguments, each on a line
 *     [2 lines] etcdctl watch a --rev 1        # interrupted as soon as it has printed two lines
 *     [killed after 2 lines] ...               # in the same way, but without time to say more
 *     [differs: WHY] etcdctl ...               # the outputs differ, and are meant to
 *
 * `$lease` and `$member` are the ids that were granted or added last, `$endpoint` is the server.
 */
const allFormats = ['simple', 'json', 'fields', 'protobuf', 'table'];

/** `flag` chooses one of the `formats`. */
export function* readScript(text, { flag = '-w', formats = allFormats } = {}) {
  for (const line of text.split('\n')) {
    if (line.trim() === '' || line.startsWith('#')) continue;
    const [, directives, command] = /^((?:\[[^\]]*\] )*)(.*)$/.exec(line);
    const [, kill, untilLines] = /\[(killed after )?(\d+) lines?\]/.exec(directives) ?? [];
    const [, differs] = /\[differs: (.*?)\]/.exec(directives) ?? [];
    const commands = command.includes(`${flag} *`)
      ? formats.map((format) => command.replace(`${flag} *`, `${flag} ${format}`))
      : [command];
    for (const each of commands)
      yield {
        line: each,
        differs,
        ...(untilLines && { untilLines: Number(untilLines), signal: kill ? 'SIGKILL' : 'SIGINT' }),
      };
  }
}
