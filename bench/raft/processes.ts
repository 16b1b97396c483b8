import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';

import type { Command } from '../harness/lockstep.js';
import type { FailoverMember, Request, State } from './member.js';

/** How long an answer may take beyond the duration of its load. */
const ANSWER_MS = 120_000;
const CLOSE_MS = 15_000;
/** Characters of stderr that are kept for each process. */
const LOG_LENGTH = 2000;

/** The processes of one cluster. If any of them exits, all requests fail. */
export class Processes {
  readonly #exits: Promise<string>[] = [];
  readonly #stops: (() => void)[] = [];
  readonly #logs = new Map<string, string>();

  /** Starts a server that is killed at the end, and returns the id of its process. */
  startServer(command: Command): number | undefined {
    const child = this.#start(command);
    child.stdout.resume();
    this.#stops.push(() => child.kill('SIGKILL'));
    return child.pid;
  }

  /**
   * Starts a program that answers the requests of member.ts, and exits when its stdin ends.
   * @param serverPid the member's process, if the program is only its client
   */
  startMember(command: Command, serverPid?: number): FailoverMember {
    const child = this.#start(command);
    const lines = createInterface({ input: child.stdout });
    this.#stops.push(() => {
      child.stdin.end();
      setTimeout(() => child.kill('SIGKILL'), CLOSE_MS).unref();
    });
    const ask = async <A>(request: Request): Promise<A> => {
      const ms = ANSWER_MS + (request.load?.seconds ?? 0) * 1000;
      const line = await new Promise<string>((resolve, reject) => {
        lines.once('line', resolve);
        void Promise.race(this.#exits).then((reason) => reject(new Error(reason)));
        setTimeout(() => reject(new Error(`${command.name} did not answer within ${ms} ms`)), ms).unref();
        child.stdin.write(`${JSON.stringify(request)}\n`);
      });
      return JSON.parse(line) as A;
    };
    return {
      run: (load) => ask({ load }),
      state: () => ask({}),
      retryWrite: (retryMs) => ask({ retryMs }),
      freeze: async () => freeze((await ask<State>({})).pids ?? [serverPid!]),
    };
  }

  /** The end of the stderr of each process. */
  logs(): string {
    return [...this.#logs].map(([name, log]) => `== ${name}\n${log}`).join('\n');
  }

  /** Resolves when all processes have exited. */
  async stop(): Promise<void> {
    for (const stop of this.#stops) stop();
    await Promise.all(this.#exits);
  }

  #start({ name, program, args }: Command): ChildProcessWithoutNullStreams {
    const child = spawn(program, args);
    // A write fails only if the process has exited, which is reported below.
    child.stdin.on('error', () => undefined);
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#logs.set(name, `${this.#logs.get(name) ?? ''}${text}`.slice(-LOG_LENGTH));
    });
    this.#exits.push(
      new Promise((resolve) => {
        child.on('error', (error) => resolve(`cannot run ${name}: ${error.message}`));
        child.on('close', (status, signal) => resolve(`${name} exited with ${status ?? signal}`));
      }),
    );
    return child;
  }
}

function freeze(pids: readonly number[]): () => void {
  for (const pid of pids) process.kill(pid, 'SIGSTOP');
  return () => {
    for (const pid of pids) process.kill(pid, 'SIGCONT');
  };
}
