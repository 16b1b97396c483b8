// Keeps one release serving, and replaces it in a deploy.
// Restarts and deploys take turns, so at most one process waits for the folder: a release that crashes during a deploy
// does not come back as a second standby.
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

import type { DeployFolder } from './deploy-folder.js';
import { ReleaseProcess, type Report } from './release-process.js';

/** How long a start or a takeover may take, with its upgrades and rebuilds. */
const START_MS_MAX = 10 * 60_000;
const RETRY_MS = 5000;

export class Supervisor {
  readonly #folder: DeployFolder;
  readonly #dataDir: string;
  readonly #children = new Set<ReleaseProcess>();
  readonly #events = new EventEmitter().setMaxListeners(0);
  readonly #stopping = new AbortController();
  #active: ReleaseProcess | undefined;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(folder: DeployFolder, dataDir: string) {
    this.#folder = folder;
    this.#dataDir = dataDir;
  }

  /** The process that takes requests. There is none during a handover or a restart. */
  get serving(): ReleaseProcess | undefined {
    return this.#active?.isServing ? this.#active : undefined;
  }

  /** Rejects after the time limit, or when the supervisor stops. */
  async waitForRelease(ms: number): Promise<void> {
    this.#stopping.signal.throwIfAborted();
    if (this.serving === undefined) await once(this.#events, 'change', { signal: AbortSignal.timeout(ms) });
  }

  /** Starts a release unless one is serving, and tries again until that succeeds. */
  keepServing(): void {
    const restart = async () => {
      for (const link of ['next', 'current'] as const) {
        const release = this.#folder.get(link);
        if (release !== undefined && this.serving === undefined)
          await this.#activate(this.#spawn(release, console.error), console.error);
      }
    };
    void this.#inTurn(restart)
      .catch((error: unknown) => this.#stopping.signal.aborted || console.error(error))
      .then(() => this.serving ?? setTimeout(() => this.keepServing(), RETRY_MS).unref());
  }

  /**
   * Resolves when the release serves. Otherwise it rejects with an error that says what serves instead.
   *
   * @param cancelled ends the deploy, unless the handover has begun
   */
  deploy(release: string, report: Report, cancelled: Promise<unknown>): Promise<void> {
    return this.#inTurn(async () => {
      if (release === this.serving?.release)
        throw new Error(`${release} is already serving. Put each release into a folder of its own.`);
      this.#folder.set('next', release);
      const next = this.#spawn(release, report);
      if (await Promise.race([next.warm, cancelled.then(() => false)])) {
        report('The new release is warm, and takes over.');
        const [isActive] = await Promise.all([this.#activate(next, report), this.#active?.stop()]);
        if (isActive) return;
      }
      await next.stop();
      throw new Error(`The deploy has failed. ${await this.#fallBack(report)}`);
    });
  }

  async stop(): Promise<void> {
    this.#stopping.abort(new Error('The supervisor is stopping. Its next start continues an unfinished deploy.'));
    this.#events.emit('change');
    await Promise.all([...this.#children].map((child) => child.stop()));
  }

  /** Returns to the old release after a failed deploy, and describes the result. */
  async #fallBack(report: Report): Promise<string> {
    const release = this.#folder.get('current')!;
    if (this.serving !== undefined) {
      this.#folder.settle(release);
      return `The new release did not warm up, and ${release} is still serving.`;
    }
    const old = this.#spawn(release, report);
    if (await this.#activate(old, report)) return `The new release did not take over, and ${release} is serving again.`;
    const cause = old.isTooOld ? 'cannot start, because the data have been migrated' : 'does not start either';
    return `NO RELEASE IS SERVING: ${release} ${cause}. Deploy a fix, or restore a backup.`;
  }

  #spawn(release: string, report: Report): ReleaseProcess {
    this.#stopping.signal.throwIfAborted();
    const child = new ReleaseProcess(release, this.#dataDir, report);
    this.#children.add(child);
    void child.exited.then(() => this.#children.delete(child));
    report(`Starting ${release} as process ${child.pid}.`);
    return child;
  }

  /** Sends the requests to a process once it listens. Returns false if it does not get that far. */
  async #activate(child: ReleaseProcess, report: Report): Promise<boolean> {
    if (!(await Promise.race([child.listening, sleep(START_MS_MAX, false, { ref: false })]))) {
      await child.stop();
      return false;
    }
    this.#active = child;
    this.#events.emit('change');
    void child.exited.then(() => this.keepServing());
    this.#folder.settle(child.release);
    report(`Process ${child.pid} serves ${child.release}.`);
    return true;
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => {});
    return done;
  }
}
