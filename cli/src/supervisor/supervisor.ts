// Keeps one release serving, and replaces it in a deploy.
// - Restarts and deploys take turns, so at most one process waits for the folder: a release that crashes during a
//   warm-up does not come back as a second standby.
// - A deploy takes its turn only when its process is ready to open the folder. If it hangs earlier, restarts continue.
// - The handover begins when the new release is warm, or when the old process has exited, since the new one then takes
//   the folder anyway. Until then, a deploy can be cancelled.
// - A deploy waits for a running erasure or restore, because the old release could not close its store before the end.
// - The release of a failed deploy starts again only if the current one cannot.
// - On data that were restored or replaced, only a deploy starts a release.
// - A store that was created in an empty folder, in place of the recorded one, gets no request, even after a deploy.
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

import { messageOf } from 'memoir';
import { diskProblem } from 'memoir/internal';

import type { DeployFolder } from './deploy-folder.js';
import { noteIfEmpty, whyNotToServe } from './empty-folder.js';
import { checkPlan, type PlanRequest } from './release-plan.js';
import { ReleaseProcess, type Report, type ServerSettings } from './release-process.js';
import { lineageOf } from './replaced-data.js';

/** How long a start or a takeover may take, with its upgrades and rebuilds. */
const START_MS_MAX = 10 * 60_000;
const RETRY_MS = 5000;
/** If a server has run this long before its log fails, the backoff of restarts begins again. */
const STABLE_MS = 5 * 60_000;
const REWRITE_POLL_MS = 250;
/** Enough for a standby, which polls the log every 100 ms, to report that a rewrite has made its state useless. */
const AFTER_REWRITE_MS = 1000;

export interface DeployRequest {
  /** The absolute path of the release's folder. */
  readonly release: string;
  readonly plan?: PlanRequest | undefined;
}

export class Supervisor {
  readonly #folder: DeployFolder;
  readonly #settings: ServerSettings;
  readonly #children = new Set<ReleaseProcess>();
  readonly #events = new EventEmitter().setMaxListeners(0);
  readonly #stopping = new AbortController();
  #active: ReleaseProcess | undefined;
  #turn: Promise<unknown> = Promise.resolve();
  /** Why the current release may not start, and what to do about it, until a deploy succeeds. */
  #doubt: string | undefined;
  /** How many servers in a row have restarted because their log failed. */
  #restarts = 0;
  /** Whether the last attempt to start a release has failed, or was not allowed. */
  #cannotStart = false;

  constructor(folder: DeployFolder, settings: ServerSettings, doubt: string | undefined) {
    this.#folder = folder;
    this.#settings = settings;
    this.#doubt = doubt;
  }

  /** The process that takes requests. There is none during a handover or a restart. */
  get serving(): ReleaseProcess | undefined {
    return this.#active?.isServing ? this.#active : undefined;
  }

  /** True while the server hangs, or no release can start. A handover and a recovery do not count. */
  get isDown(): boolean {
    return this.serving?.isHung ?? this.#cannotStart;
  }

  /** Calls the listener when `isDown` becomes true. Returns a function that removes it. */
  onDown(listener: () => void): () => void {
    this.#events.on('down', listener);
    return () => void this.#events.off('down', listener);
  }

  /** Rejects when the signal is aborted, or when the supervisor stops. */
  async waitForRelease(signal: AbortSignal): Promise<void> {
    this.#stopping.signal.throwIfAborted();
    if (this.serving === undefined) await once(this.#events, 'change', { signal });
  }

  /** Starts a release unless one is serving, and tries again until that succeeds. */
  keepServing(): void {
    if (this.#doubt !== undefined) {
      this.#noteFailedStart();
      return console.error(notServing(this.#doubt));
    }
    const restart = async () => {
      for (const release of [this.#folder.current()!, ...this.#folder.unfinished()])
        if (this.serving === undefined && this.#doubt === undefined) await this.#start(release, console.error);
    };
    void this.#inTurn(restart)
      .catch((error: unknown) => this.#stopping.signal.aborted || console.error(error))
      .then(() => this.serving ?? this.#retryLater());
  }

  /**
   * Resolves when the release serves. Otherwise it rejects with an error that says what serves instead.
   *
   * @param cancelled ends the deploy, unless the handover has begun
   */
  async deploy({ release, plan }: DeployRequest, report: Report, cancelled: AbortSignal): Promise<void> {
    if (release === this.serving?.release)
      throw new Error(`${release} is already serving. Put each release into a folder of its own.`);
    const cancellation = once(cancelled, 'abort').then(() => false);
    const problem = await this.#diskProblem();
    if (problem !== undefined)
      throw new Error(`${problem} Nothing was deployed, and the old release is still serving.`);
    const signal = AbortSignal.any([cancelled, this.#stopping.signal]);
    if (plan) {
      await this.#waitForRewrite(report, cancellation); // it replaces the files that the plan reads
      await checkPlan(release, plan, { dataDir: this.#settings.dataDir, report, signal });
    }
    if (cancelled.aborted) throw new Error('The deploy was cancelled before it started a release.');
    const next = this.#spawn(release, report);
    const isReady = await Promise.race([next.ready, cancellation]);
    await this.#inTurn(async () => {
      try {
        if (isReady && !cancelled.aborted && (await this.#takeOver(next, report, cancellation))) return;
      } catch (error) {
        report(messageOf(error));
      }
      await next.kill(); // it has exited, or has written nothing
      throw new Error(`The deploy has failed. ${await this.#fallBack(report)}`);
    });
  }

  async stop(): Promise<void> {
    this.#stopping.abort(new Error('The supervisor is stopping. Its next start tries the old release first.'));
    this.#events.emit('change');
    await Promise.all([...this.#children].map((child) => child.stop()));
  }

  /** Warms a process up, and hands over to it. Returns whether it serves. */
  async #takeOver(next: ReleaseProcess, report: Report, cancellation: Promise<boolean>): Promise<boolean> {
    if (!(await this.#admit(next, report))) return false;
    this.#folder.addUnfinished(next.release);
    next.open();
    const isFolderFree = this.#active?.exited.then(() => true) ?? true;
    do {
      if (!(await Promise.race([cancellation, next.whenWarm(), isFolderFree]))) return false;
      const problem = await this.#diskProblem(); // the disk may have filled during the warm-up
      if (problem !== undefined) throw new Error(problem);
    } while (await this.#waitForRewrite(report, cancellation));
    report(this.serving ? 'The new release is warm, and takes over.' : 'No release serves, so the new one takes over.');
    // The next process waits only for the folder's lock. The old one can take much longer to exit.
    void this.#active?.stop();
    return this.#activate(next, report);
  }

  /** Waits while the serving release erases or restores. Returns whether it has waited. */
  async #waitForRewrite(report: Report, cancellation: Promise<unknown>): Promise<boolean> {
    const refusal = cancellation.then(() => Promise.reject(new Error('The deploy was cancelled.')));
    const isRewriting = () => Promise.race([refusal, this.serving?.isRewriting()]);
    if (!(await isRewriting())) return false;
    report('Waiting for an erasure or a restore to end. The old release serves meanwhile.');
    while (await isRewriting()) await sleep(REWRITE_POLL_MS);
    await sleep(AFTER_REWRITE_MS);
    return true;
  }

  /** On a full disk, a serving release still answers reads, but no other could open the log. */
  async #diskProblem(): Promise<string | undefined> {
    const problem = await diskProblem(this.#settings.dataDir);
    return this.serving === undefined ? undefined : problem;
  }

  /** Returns to the old release after a failed deploy, and describes the result. */
  async #fallBack(report: Report): Promise<string> {
    const release = this.#folder.current()!;
    const { serving } = this;
    if (serving !== undefined) {
      await this.#record(serving, report);
      return `The new release did not take over, and ${serving.release} is still serving.`;
    }
    const old = this.#doubt === undefined ? await this.#start(release, report) : undefined;
    if (old !== undefined && old === this.#active)
      return `The new release did not take over, and ${release} is serving again.`;
    this.#noteFailedStart();
    const cause = old?.isTooOld ? 'cannot start, because the data have been migrated' : 'does not start either';
    return notServing(this.#doubt ?? `${release} ${cause}. Deploy a fix, or restore a backup.`);
  }

  /** Resolves when the process serves, or has exited. */
  async #start(release: string, report: Report): Promise<ReleaseProcess> {
    const child = this.#spawn(release, report);
    if (!(await this.#admit(child, report))) return child;
    child.open();
    await this.#activate(child, report);
    return child;
  }

  /** Stops the process and returns false, unless it may use the data that are in the folder. */
  async #admit(child: ReleaseProcess, report: Report): Promise<boolean> {
    try {
      noteIfEmpty(this.#folder, this.#settings.dataDir);
      const refusal = await whyNotToServe(this.#folder, this.#settings.dataDir, child);
      if (refusal === undefined) return true;
      if (this.serving !== undefined) throw new Error(refusal);
      this.#doubt = refusal;
      this.#noteFailedStart();
    } catch (error) {
      report(messageOf(error));
    }
    await child.stop();
    return false;
  }

  #spawn(release: string, report: Report): ReleaseProcess {
    this.#stopping.signal.throwIfAborted();
    const child = new ReleaseProcess(release, this.#settings, this.#restarts, report);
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
    if (!(await this.#admit(child, report))) return false;
    this.#active = child;
    this.#doubt = undefined;
    this.#cannotStart = false;
    child.watch(() => this.#handleHang(child));
    this.#events.emit('change');
    void child.exited.then(() => this.keepServing());
    void this.#stopIfLogFails(child);
    await this.#record(child, report);
    report(`Process ${child.pid} serves ${child.release}.`);
    return true;
  }

  /** A failure does not stop the release, which serves already. */
  async #record({ release, lineage }: ReleaseProcess, report: Report): Promise<void> {
    try {
      this.#folder.settle(release);
      this.#folder.setLineage(lineage ?? (await lineageOf(this.#settings.dataDir)));
    } catch (error) {
      report(`Cannot record that ${release} serves, so a restart may start the previous release: ${messageOf(error)}`);
    }
  }

  /** Drains the process, so that requests wait for its successor instead of failing. */
  async #stopIfLogFails(child: ReleaseProcess): Promise<void> {
    const start = performance.now();
    const needsRestart = await child.needsRestart;
    if (performance.now() - start > STABLE_MS) this.#restarts = 0;
    if (!needsRestart) return;
    this.#restarts++;
    await child.stop();
  }

  #handleHang(child: ReleaseProcess): void {
    if (!child.isHung) return console.error(`Process ${child.pid} responds again.`);
    const { restartsHung } = this.#settings;
    const action = restartsHung ? 'It is killed, and starts again.' : 'To have it restarted, pass --restart-hung.';
    console.error(`Process ${child.pid} hangs: it has not responded for a minute. ${action}`);
    this.#events.emit('down');
    if (restartsHung) void child.kill();
  }

  #retryLater(): void {
    this.#noteFailedStart();
    if (this.#doubt === undefined) setTimeout(() => this.keepServing(), RETRY_MS).unref();
    else console.error(notServing(this.#doubt));
  }

  #noteFailedStart(): void {
    this.#cannotStart = true;
    this.#events.emit('down');
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => {});
    return done;
  }
}

function notServing(reason: string): string {
  return `NO RELEASE IS SERVING: ${reason}`;
}
