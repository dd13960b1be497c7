/** The commands that can be typed while `quorate dev` runs. `help` is generated from this table. */
import type { DevCluster } from './cluster.js';
import type { MemberProcess } from './member-process.js';
import { leaderAmong, moveLeader, statusTable } from './status.js';

/** Prints a line from `quorate dev` itself, as opposed to a member's log line. */
export type Print = (text: string) => void;

interface Command {
  readonly usage: string;
  readonly about: string;
  run(cluster: DevCluster, target: string | undefined, print: Print): Promise<void>;
}

/** Runs `act` on each selected member, one after the other, and reports what was done. */
function eachMember(usage: string, about: string, act: (member: MemberProcess) => Promise<string>) {
  const command: Command = {
    usage,
    about,
    async run(cluster, target, print) {
      const selected = await cluster.select(target);
      if (typeof selected === 'string') return print(selected);
      for (const member of selected) print(`${member.name} ${await act(member)}`);
    },
  };
  return command;
}

export const commands: Readonly<Record<string, Command>> = {
  status: {
    usage: 'status',
    about: 'show role, term, index and revision of each member',
    async run(cluster, _word, print) {
      for (const line of statusTable(await cluster.statuses()).split('\n')) print(line);
    },
  },
  leader: {
    usage: 'leader [N]',
    about: 'show the leader, or transfer leadership to member N',
    async run(cluster, target, print) {
      const statuses = await cluster.statuses();
      const leader = await leaderAmong(statuses);
      if (leader === undefined) return print('there is no leader');
      if (target === undefined) return print(`${leader.name} is the leader`);
      const selected = await cluster.select(target);
      if (typeof selected === 'string') return print(selected);
      const transferee = statuses.find(({ member }) => member === selected[0]);
      const error = transferee === undefined ? 'there is no such member' : await moveLeader(leader, transferee);
      print(error === undefined ? `${selected[0]?.name} is now the leader` : `leadership transfer failed: ${error}`);
    },
  },
  kill: eachMember('kill N', 'kill member N immediately, simulating a crash', async (member) => {
    if (!member.isAlive) return `is not running: ${member.state}`;
    await member.kill();
    return 'killed';
  }),
  stop: eachMember('stop N', 'shut member N down cleanly', async (member) => {
    const outcome = member.isAlive ? 'stopped' : `is not running: ${member.state}; it stays down`;
    await member.stop();
    return outcome;
  }),
  restart: eachMember('restart N', 'restart member N with its existing data', async (member) => {
    await member.stop();
    member.start();
    return 'started';
  }),
  pause: eachMember('pause N', 'freeze member N, simulating a stalled machine', async (member) => {
    if (member.state !== 'running') return `is not running: ${member.state}`;
    if (process.platform === 'win32') return 'cannot be paused on Windows';
    member.pause();
    return 'paused';
  }),
  resume: eachMember('resume N', 'resume paused member N', async (member) => {
    if (member.state !== 'paused') return `is not paused: ${member.state}`;
    member.resume();
    return 'resumed';
  }),
  help: {
    usage: 'help',
    about: 'show this help',
    async run(_cluster, _word, print) {
      for (const line of helpLines()) print(line);
    },
  },
};

export function helpLines(): readonly string[] {
  const known = Object.values(commands).map(({ usage, about }) => `${usage.padEnd(12)} ${about}`);
  return [
    ...known,
    `${'quit'.padEnd(12)} stop all members and exit`,
    'N is a number such as 2, a name such as m2, leader or all',
  ];
}

/** Runs one typed line. The caller handles `quit`. */
export async function runCommand(line: string, cluster: DevCluster, print: Print): Promise<void> {
  const [name = '', target, ...more] = line.trim().split(/\s+/);
  if (name === '') return;
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (command === undefined) return print(`'${name}' is not a command; type help for a list`);
  if (more.length > 0) return print(`too many arguments; ${command.usage}`);
  await command.run(cluster, target, print);
}
