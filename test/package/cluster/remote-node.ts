import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

/** What a node has passed to `onError`. */
export interface Report {
  readonly id: string;
  readonly code: string;
  readonly reason?: string;
  readonly message: string;
}

/** A signal for the node alone, whose raftd then hands over the leadership; or SIGKILL for both. */
export type Ending = 'SIGTERM' | 'SIGKILL' | 'a crash';

interface Message {
  readonly call: number;
  readonly value?: unknown;
  readonly error?: object;
  readonly report?: Report;
}

/** Runs the program of a node, and calls the functions that it passes to `answerCalls`. */
export class RemoteNode<Calls extends Record<string, (...args: never[]) => unknown>> {
  /** Resolves when the node is open. */
  readonly opened: Promise<unknown>;
  /** What the node and its raftd have written to stderr. */
  output = '';
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  readonly #waiting = new Map<number, (message: Omit<Message, 'call'>) => void>();
  #calls = 0;

  constructor(program: string, order: object, onReport: (report: Report) => void) {
    // In a process group of its own, with its raftd.
    this.#child = fork(program, [JSON.stringify(order)], { execArgv: [], silent: true, detached: true });
    this.#child.stderr!.on('data', (chunk: Buffer) => (this.output += chunk.toString()));
    this.#child.on('message', ({ call, report, ...answer }: Message) =>
      report ? onReport(report) : this.#waiting.get(call)!(answer),
    );
    this.#closed = once(this.#child, 'close').finally(() => {
      for (const settle of this.#waiting.values()) settle({ error: this.#ended() });
    });
    this.opened = this.#answerTo(0);
  }

  /** @throws (rejects) the error of the call, or one with the code `Ended` */
  call<N extends keyof Calls>(name: N, ...args: Parameters<Calls[N]>): Promise<Awaited<ReturnType<Calls[N]>>> {
    const call = ++this.#calls;
    this.#child.send({ call, name, args }, (error) => error && this.#waiting.get(call)!({ error: this.#ended() }));
    return this.#answerTo(call) as never;
  }

  /** Resolves with the exit code. */
  async stop(ending: Ending): Promise<number | null> {
    const { exitCode, signalCode } = this.#child;
    if (ending !== 'a crash') this.#child.kill(ending);
    else if (exitCode === null && signalCode === null) this.signalWithRaftd('SIGKILL');
    await this.#closed;
    return this.#child.exitCode;
  }

  signalWithRaftd(signal: NodeJS.Signals): void {
    process.kill(-this.#child.pid!, signal);
  }

  #answerTo(call: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#waiting.set(call, ({ value, error }) =>
        error ? reject(Object.assign(new Error(), error)) : resolve(value),
      );
    });
  }

  #ended(): object {
    return { code: 'Ended', message: `the process has ended:\n${this.output}` };
  }
}
