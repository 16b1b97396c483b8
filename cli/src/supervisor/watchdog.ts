import type { ChildProcess } from 'node:child_process';

import type { ServerMessage } from 'memoir/internal';

const CHECK_MS = 1000;
/** A minute. It is counted in checks, so time during which the supervisor itself was suspended does not count. */
const SILENT_CHECKS_MAX = 60;

/**
 * Pings a server that has begun to serve, to learn whether its event loop runs, and whether it rewrites its log.
 *
 * The ping is not a request to `/health`, because that waits for the log. A restart needs `--restart-hung`, because a
 * process that is stopped in a debugger looks like one that hangs.
 */
export class Watchdog {
  readonly #child: ChildProcess;
  readonly #onChange: () => void;
  readonly #timer = setInterval(() => this.#check(), CHECK_MS).unref();
  /** The answer to the last ping, until it arrives. */
  #pong: Promise<boolean> | undefined;
  #resolve: (isRewriting: boolean) => void = () => {};
  #silentChecks = 0;
  #isStopped = false;

  /** @param onChange called when `isHung` has changed */
  constructor(child: ChildProcess, onChange: () => void) {
    this.#child = child;
    this.#onChange = onChange;
    child.on('message', (message: ServerMessage) => message.kind === 'pong' && this.#receive(message.isRewriting));
    child.on('exit', () => this.stop());
  }

  get isHung(): boolean {
    return this.#silentChecks >= SILENT_CHECKS_MAX;
  }

  /** Resolves to true if an erasure or a restore is running. It is false for a server that hangs or stops. */
  async ping(): Promise<boolean> {
    if (this.#isStopped) return false;
    this.#pong ??= new Promise((resolve) => {
      this.#resolve = resolve;
      this.#child.send('ping', () => {}); // this fails if the process has exited
    });
    return this.#pong;
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
    this.#resolve(false);
  }

  #check(): void {
    if (this.#pong === undefined) void this.ping();
    else if (++this.#silentChecks === SILENT_CHECKS_MAX) {
      this.#resolve(false);
      this.#onChange();
    }
  }

  #receive(isRewriting: boolean): void {
    const wasHung = this.isHung;
    this.#silentChecks = 0;
    this.#pong = undefined;
    this.#resolve(isRewriting);
    if (wasHung && !this.#isStopped) this.#onChange();
  }
}
