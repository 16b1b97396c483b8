// The processes of one run of a life, beside the model.
import { openStore, type LogPlan, type MemoirError, type SharedStore } from '../../../../src/entries/index.js';
import { expectMatch, expectTrue, Mismatch, show } from '../harness/match.js';
import { attemptAsync, until, type Outcome } from '../harness/outcome.js';
import type { Store, Tables } from '../harness/store-types.js';
import { loadedStates } from '../../../support/stores/loaded-states.js';
import { firstRelease, type Release } from './definitions.js';
import { afterOpening, emptyHistory, hasLost, hasNewDefault, Undecided, type Bound } from './history.js';
import { Model } from './model.js';
import { optionsOf } from './options.js';
import { checkWarnings } from './warnings.js';
import { siteOf, type Setup, type Site } from './site.js';

export interface Process {
  readonly release: Release;
  readonly store: Store & Pick<SharedStore<Tables>, 'role' | 'sync'>;
  /** What `onError` has got, and the test has not looked at yet. */
  readonly errors: MemoirError[];
  /** What `onError` has got about subscribers. */
  readonly warnings: MemoirError[];
  bound: Bound;
  /** Whether another release has dropped or merged something that it defines. */
  hasLostNames: boolean;
  /** Whether it has run beside another release. */
  hasOverlapped: boolean;
}

export class World {
  readonly model = new Model();
  readonly site: Site;
  history = emptyHistory();
  /** The releases that are recorded, oldest first. */
  readonly releases: Release[] = [];
  readonly running: Process[] = [];
  /** What has happened, for the report of a failure. */
  readonly trace: string[] = [];
  /** The kinds of change and move that have made a difference. */
  readonly effects: string[] = [];
  /** The steps at which the store has used its freedom to refuse. */
  readonly refusals: string[] = [];
  /** The texts that erasures have removed, and that no step has copied. */
  readonly erasedTexts: string[] = [];
  readonly closingHooks: ((process: Process) => void)[] = [];
  now = 1_000_000;
  #hasGoneBack = false;
  readonly #previews = new Map<Release, Bound>();

  constructor(
    readonly setup: Setup,
    readonly savesSnapshots: boolean,
  ) {
    this.site = siteOf(setup);
  }

  get newest(): Release {
    return this.releases.at(-1) ?? firstRelease();
  }

  get writers(): Process[] {
    return this.running.filter(({ store }) => this.setup.log !== 'one writer' || store.role === 'writer');
  }

  /** What the names of a release would stand for if it opened the log now. Undefined if the rules do not say. */
  preview(release: Release): Bound | undefined {
    try {
      if (!this.#previews.has(release)) this.#previews.set(release, afterOpening(this.history, release).bound);
    } catch (error) {
      if (!(error instanceof Undecided)) throw error;
    }
    return this.#previews.get(release);
  }

  noteRefusal(what: string): void {
    this.trace.push(`  ${what}`);
    this.refusals.push(what);
    this.effects.push(what.split(':')[0]!);
  }

  /** Returns whether the release runs. */
  async open(release: Release, changes: readonly string[] = []): Promise<boolean> {
    const bound = this.preview(release);
    if (bound === undefined) return false;
    this.trace.push(`open release ${release.number}`);
    const errors: MemoirError[] = [];
    const warnings: MemoirError[] = [];
    const outcome = await attemptAsync(() => openStore(this.#optionsOf(release, errors, warnings) as never));
    if (outcome.code !== undefined) {
      const mayMerge = changes.includes('add or merge two event types');
      const reason = this.model.reasonToRefuse(bound) ?? (mayMerge ? 'a merge' : undefined);
      expectTrue('a release is refused', reason !== undefined && outcome.code === 'SchemaIncompatible', outcome);
      this.noteRefusal(`a release is refused: for ${reason}`);
      return false;
    }
    this.#checkWarnings(release, errors);
    this.#record(release, changes);
    const flags = { hasLostNames: false, hasOverlapped: false };
    this.running.push({
      release,
      store: outcome.value as unknown as Process['store'],
      errors,
      warnings,
      bound,
      ...flags,
    });
    if (this.running.some((other) => other.release !== release))
      for (const process of this.running) process.hasOverlapped = true;
    await this.settle();
    return true;
  }

  /** Opens a release with other options, and returns the error. The checks that follow show that nothing is written. */
  async refusalOf(release: Release, options: object): Promise<MemoirError | undefined> {
    try {
      await (await openStore({ ...this.#optionsOf(release, [], []), ...options } as never)).close();
      return undefined;
    } catch (error) {
      return error as MemoirError;
    }
  }

  /** Takes the warnings of an opening out of its errors. */
  #checkWarnings(release: Release, errors: MemoirError[]): void {
    const warnings = errors.filter(({ reason }) => reason === 'NameSuspicious');
    for (const warning of warnings) errors.splice(errors.indexOf(warning), 1);
    if (this.releases.includes(release) || this.model.head === 0)
      return expectMatch('the warnings of a known release, or of an empty log', warnings.map(String), []);
    this.effects.push(...warnings.map(({ reason }) => `warn of ${reason}`));
    // After going back, the log compares the release with an older one than it was made from.
    if (!this.#hasGoneBack) checkWarnings(this.preview(release)!, warnings);
  }

  #optionsOf(release: Release, errors: unknown[], warnings: unknown[]): object {
    const { mirror, streamsAsState, keepsLittle } = this.setup;
    return {
      ...optionsOf(release, mirror),
      ...(streamsAsState && { streamsAsState }),
      ...(keepsLittle && { keep: { batches: 3 } }),
      environment: 'production',
      retain: 'all',
      log: this.site.log(),
      clock: () => this.now,
      onError: (error: MemoirError) => (isOfSubscriber(error) ? warnings : errors).push(error),
    };
  }

  /** Checks that a release gets the same state by opening the log, by a reload, and by a reload after an erasure. */
  async checkReloads(process: Process): Promise<void> {
    if (this.model.head === 0 || this.mayStop(process)) return;
    const { log, ...options } = this.#optionsOf(process.release, [], []) as { log: LogPlan };
    const { opened, reloaded, erased } = await loadedStates(options, log);
    expectMatch('the state after a reload', reloaded, opened);
    expectMatch('the state after a reload for an erasure', erased, opened);
    this.effects.push('reload the log');
  }

  async close(process: Process): Promise<void> {
    this.trace.push(`close release ${process.release.number}`);
    for (const hook of this.closingHooks) hook(process);
    this.running.splice(this.running.indexOf(process), 1);
    await process.store.close();
  }

  async restart(release: Release): Promise<void> {
    const process = this.running.find((one) => one.release === release);
    if (process === undefined) return;
    await this.close(process);
    await this.open(release);
  }

  /** Closes the followers first, so that none of them takes over. */
  async closeAll(): Promise<void> {
    for (const process of this.running.toReversed()) await this.close(process);
  }

  mayStop(process: Process): boolean {
    return process.hasLostNames || this.model.reasonToRefuse(process.bound) !== undefined;
  }

  /** Whether a call has failed, which it may only do where the rules allow it. */
  isRefused(subject: string, process: Process, outcome: Outcome): boolean {
    if (outcome.code === undefined) return false;
    const isAllowed = ['SchemaIncompatible', 'StoreClosed'].includes(outcome.code) && this.mayStop(process);
    expectTrue(`${subject} fails with ${outcome.code}`, isAllowed, outcome.message);
    return true;
  }

  /** Waits until each process has read the log or has stopped. */
  async settle(): Promise<void> {
    await until('a follower takes over', () => this.writers.length > 0 || this.running.every(hasFailed));
    for (const process of this.writers.toReversed()) this.adoptBatches(process);
    for (const process of this.running.slice()) {
      process.hasLostNames ||= hasLost(process.bound, this.history.root);
      // A process shows new defaults when it is restarted.
      const bound = hasNewDefault(process.bound, this.history.root) ? undefined : this.preview(process.release);
      if (bound !== undefined) process.bound = bound;
      if (bound !== undefined && (await this.#follows(process))) continue;
      await this.close(process);
      return this.settle();
    }
    for (const process of this.writers) this.adoptBatches(process);
    for (const { store } of this.writers) expectMatch('the head', store.head, this.model.head);
  }

  #record(release: Release, changes: readonly string[]): void {
    this.history = afterOpening(this.history, release).history;
    this.#previews.clear();
    if (this.releases.slice(0, -1).includes(release)) this.#hasGoneBack = true;
    if (this.releases.includes(release)) return;
    this.releases.push(release);
    this.effects.push(...changes);
  }

  async #follows(process: Process): Promise<boolean> {
    const outcome = await attemptAsync(() => (this.setup.log === 'folder' ? undefined : process.store.sync()));
    const isExpected = ({ code, reason }: MemoirError): boolean =>
      code === 'ProjectionStale' && reason !== 'FoldChanged' && process.hasOverlapped;
    const error = process.errors.splice(0).find((one) => !isExpected(one));
    if (error === undefined && outcome.code === undefined) return true;
    if (error?.code !== 'SchemaIncompatible' || !this.mayStop(process))
      throw new Mismatch(`a process reports ${error?.code ?? outcome.code}`, error?.message ?? show(outcome));
    this.noteRefusal(`a process stops: release ${process.release.number}`);
    return false;
  }

  /** A store writes a batch of its own when it builds a projection, or starts to keep streams as state. */
  adoptBatches({ store, bound }: Process, upTo: number = store.head): void {
    const hasOwnBatches = this.setup.mirror !== 'none' || this.setup.streamsAsState;
    const head = hasOwnBatches ? upTo : 0;
    while (this.model.head < head) {
      this.model.batches.push({ at: this.now, meta: {}, writes: [], events: [] });
      this.model.noteWriter(bound);
    }
  }
}

const hasFailed = ({ errors }: Process) => errors.some(({ code }) => code === 'SchemaIncompatible');
const isOfSubscriber = ({ reason, holder }: MemoirError) =>
  holder !== undefined && (reason === 'SubscriptionStuck' || reason === 'EventsSkipped');
