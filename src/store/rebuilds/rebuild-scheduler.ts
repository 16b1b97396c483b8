import type { AnyBatch } from '../../log/batch.js';
import type { Listener } from '../../log/memory/feed.js';
import { storedVersion } from '../../log/system-catalog/projection-versions.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { backoffMs } from '../../platform/scheduling/backoff.js';
import { hasLostFields } from '../../projections/building/copied-rows.js';
import { lacksFolds } from '../../projections/building/newer-events.js';
import { obstaclesOf } from '../../projections/building/obstacles.js';
import { rebuiltBy, withReaders } from '../../projections/building/projection-versions.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { hasWholeLog } from '../../projections/new-build.js';
import { ProjectionRebuilder, type RebuildWriter } from '../../projections/projection-rebuilder.js';
import type { FullParts } from '../full-parts.js';
import type { ProjectionOwners } from './projection-owners.js';

/** The pause after a rebuild, as a multiple of the rebuild's duration. */
const PAUSE_PER_REBUILD = 4;

/** The first and the longest pause after a rebuild that has failed, in ms. */
const RETRY_MS = 1000;
const RETRY_MS_MAX = 600_000;

export interface RebuildSchedulerParts {
  /** The parts of a store that has projections. */
  readonly parts: FullParts;
  readonly writer: RebuildWriter;
  /** Set if several processes write concurrently, so that projections can become stale at any time. */
  readonly owners?: ProjectionOwners | undefined;
  /** Replaces `RETRY_MS`. */
  readonly retryMs?: number;
}

/**
 * Rebuilds stale projections, one at a time, while the store accepts writes: those that `rebuild: 'online'` has
 * deferred, and those that have missed the batches of another release.
 */
export class RebuildScheduler implements Listener {
  readonly #parts: RebuildSchedulerParts;
  readonly #closed = new AbortController();
  /** When a projection whose rebuild has failed is tried again, and how often it has failed. */
  readonly #retries = new Map<string, { readonly at: number; readonly failures: number }>();
  #running: { readonly projection: string; readonly stopping: AbortController } | undefined;
  #isActive = false;
  #isInRound = false;
  #cancelTimer: (() => void) | undefined;

  /** Follows the log until the store is closed. */
  constructor(parts: RebuildSchedulerParts) {
    this.#parts = parts;
    parts.parts.feed.add(this);
    void parts.owners?.watch(this.#closed.signal);
  }

  /** Call when the store is open, and whenever this process becomes a writer or stops being one. */
  setActive(isActive: boolean): void {
    this.#isActive = isActive;
    this.#cancelTimer?.();
    if (!isActive) this.#running?.stopping.abort();
    else if (!this.#isInRound) void this.#runRound();
  }

  deliver(batch: AnyBatch): void {
    const name = rebuiltBy(batch);
    const definition = name === undefined ? undefined : this.#definitions.find((one) => one.name === name);
    if (definition === undefined) return;
    const { parts, owners } = this.#parts;
    this.#onRebuilt(definition, storedVersion(batch.sequences, definition.name)!);
    // The version does not tell which release has repaired the rows, so only the process that has done it owns them.
    const isRepairOfOther = batch.meta['repair'] === true && parts.rebuilds.held.projection !== name;
    if (isRepairOfOther && !parts.rebuilds.isDeferred(definition.name)) owners?.cede(definition.name);
  }

  reset(): void {
    const { sequences } = this.#parts.parts.metadata;
    for (const definition of this.#definitions) {
      const version = storedVersion(sequences, definition.name);
      if (version !== undefined) this.#onRebuilt(definition, version);
    }
  }

  end(): void {
    this.#closed.abort();
    this.setActive(false);
  }

  get #definitions(): readonly ProjectionDefinition[] {
    const { projector, log } = this.#parts.parts;
    return projector!.definitionsAt(log.head);
  }

  get #mayBuild(): boolean {
    return this.#isActive && this.#parts.parts.streams.isOpen;
  }

  #onRebuilt(definition: ProjectionDefinition, stored: number): void {
    const { parts, owners } = this.#parts;
    const { name, version } = definition;
    const isOwn = stored === version && !this.#mayDiffer(definition);
    // A release that starts takes its projections over, even if the previous one repairs them meanwhile.
    if (!isOwn && parts.rebuilds.isDeferred(name)) return;
    if (this.#running?.projection === name) this.#running.stopping.abort();
    this.#retries.delete(name);
    if (isOwn) owners?.claim(name);
    else owners?.cede(name);
  }

  /** True if a release with other dependencies has written the rows, or one that has copied fewer fields into them. */
  #mayDiffer(definition: ProjectionDefinition): boolean {
    const { projector, metadata, projectionPast } = this.#parts.parts;
    const { name } = definition;
    if (hasLostFields(definition, projectionPast.atHead.interruptionsOf(name))) return true;
    return projector!.changeOf(name, metadata.sequences) !== undefined;
  }

  /** Rebuilds the projections that are due, and schedules the next round if there may be more. */
  async #runRound(): Promise<void> {
    const { parts, owners, retryMs = RETRY_MS } = this.#parts;
    const start = platform.elapsed();
    // A deferred build that was interrupted begins again immediately.
    const isUrgent = (one: ProjectionDefinition): boolean =>
      parts.rebuilds.isDeferred(one.name) && !this.#retries.has(one.name) && this.#isDue(one);
    this.#isInRound = true;
    do {
      for (const definition of this.#definitions) if (this.#isDue(definition)) await this.#rebuild(definition);
    } while (this.#definitions.some(isUrgent));
    this.#isInRound = false;
    if (!this.#mayBuild || (owners === undefined && !parts.rebuilds.hasDeferred)) return;
    const pauseMs = Math.max(owners?.checkMs ?? retryMs, PAUSE_PER_REBUILD * (platform.elapsed() - start));
    this.#cancelTimer = platform.after(pauseMs, this, (scheduler) => void scheduler.#runRound());
  }

  #isDue(definition: ProjectionDefinition): boolean {
    const { parts, owners } = this.#parts;
    const { projectionGuard: guard, log, rebuilds } = parts;
    const { name } = definition;
    if (!this.#mayBuild || log.head === 0 || platform.elapsed() < (this.#retries.get(name)?.at ?? 0)) return false;
    if (!rebuilds.isDeferred(name) && (owners === undefined || owners.isForeign(name))) return false;
    // Only a rebuild shows whether other defaults, indexes, callbacks or fields have made a difference.
    const mayBeWrong = this.#mayDiffer(definition) && this.#mayReplaceRows(definition);
    if (!guard.isStale(definition) && !mayBeWrong) return false;
    // Skip a definition that `store.rebuild` has replaced, or whose upstream projections must be rebuilt first.
    const all = this.#definitions;
    const waiting = withReaders(all, (one) => one !== definition && guard.isStale(one));
    return all.includes(definition) && !waiting.includes(definition);
  }

  #mayReplaceRows(definition: ProjectionDefinition): boolean {
    const { parts, writer } = this.#parts;
    const obstacles = obstaclesOf(definition, parts.metadata.sequences, {
      hasWholeLog: hasWholeLog(parts.retained, writer),
      tolerated: ['noBackfill', 'searched'],
    });
    return obstacles.length === 0 && !lacksFolds(definition, parts.settings);
  }

  async #rebuild(definition: ProjectionDefinition): Promise<void> {
    const { parts, writer, owners } = this.#parts;
    const { name } = definition;
    const stopping = new AbortController();
    const history = parts.retained.stamp();
    this.#running = { projection: name, stopping };
    owners?.claim(name);
    parts.rebuilds.running = { projection: name };
    try {
      // Yield, so that the caller of `openStore` runs first, and repeated attempts do not block the event loop.
      await platform.pause();
      await parts.erasures.whenIdle();
      await new ProjectionRebuilder(parts, writer).repair(definition, stopping.signal);
    } catch (error) {
      // It is no failure if another process has rebuilt it first, or the store was restored, erased or closed.
      const isAborted = error instanceof MemoirError && error.code === 'WaitAborted';
      if (!isAborted && history.isValid && this.#mayBuild) this.#onFailure(name, error);
    } finally {
      this.#running = undefined;
      parts.rebuilds.running = undefined;
    }
  }

  #onFailure(name: string, cause: unknown): void {
    const { parts, owners, retryMs = RETRY_MS } = this.#parts;
    const earlier = this.#retries.get(name)?.failures ?? 0;
    const pauseMs = backoffMs({ firstMs: retryMs, maxMs: Math.max(retryMs, RETRY_MS_MAX) }, earlier);
    this.#retries.set(name, { at: platform.elapsed() + pauseMs, failures: earlier + 1 });
    // Give up ownership of the projection, since another release may be able to build it.
    owners?.abandon(name);
    const error = parts.rebuilds.recordFailure(name, cause);
    if (earlier === 0) parts.settings.onError(error);
  }
}
