/** Calls as any user. A user's last token is sent to all members, whichever has issued it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Auth } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { grpcCode } from '../../../dist/wire/grpc/service.js';

/** Long, because the machine may be busy. */
const retryTimeoutMs = 240_000;
/** A change of members that is lost never gets a response. */
const timeoutMs = 30_000;
/** A new token may help: the old one has ended, or permissions have changed on the way. */
const needsLogin = /invalid auth token|revision of auth store is old|user name is empty/;
/** The errors of changes that have already been made. They are right if the first response was lost. */
const alreadyMade =
  /(user name|role name|Peer URLs) already exists|(user name|member) not found|is not granted to the (user|role)/;

export const isTransient = ({ code, message }) =>
  code === grpcCode.unavailable ||
  code === grpcCode.deadlineExceeded ||
  /leader changed|timed out|raft proposal dropped/.test(message);

export class Logins {
  tokens = new Map();
  /** Ends the retries, when the members are gone. */
  isClosed = false;
  #passwords;

  constructor(passwords) {
    this.#passwords = passwords;
  }

  /** Logs in when necessary, and retries during elections, so an error is the member's last word. `''` is nobody. */
  async call(member, user, method, request = {}) {
    let wasUnanswered = false;
    for (const deadlineMs = performance.now() + retryTimeoutMs; ; await sleep(5)) {
      try {
        return await member.call(method, request, { timeoutMs, token: this.tokens.get(user) });
      } catch (error) {
        if (wasUnanswered && alreadyMade.test(error.message)) return undefined;
        if (this.isClosed || performance.now() > deadlineMs) throw error;
        wasUnanswered ||= isTransient(error);
        if (user !== '' && needsLogin.test(error.message)) await this.#logIn(member, user);
        else if (!isTransient(error)) throw error;
      }
    }
  }

  async #logIn(member, name) {
    try {
      const request = { name, password: this.#passwords.get(name) };
      this.tokens.set(name, (await member.call(Auth.method.authenticate, request, { timeoutMs })).token);
    } catch (error) {
      this.tokens.delete(name);
      // This member may already have applied a change that another one has not.
      if (!error.message.includes('authentication is not enabled') && !isTransient(error)) throw error;
    }
  }
}
