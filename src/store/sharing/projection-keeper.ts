import { crc32c } from '../../codecs/bytes/crc32c.js';
import { storedVersion } from '../../log/system-catalog/projection-versions.js';
import { rebuiltBy, withReaders } from '../../projections/building/projection-versions.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { canBuild } from '../../projections/new-build.js';
import { ProjectionRebuilder } from '../../projections/projection-rebuilder.js';
import type { Projector } from '../../projections/projector.js';
import type { AnyBatch } from '../../log/batch.js';
import type { BlockLog } from '../../log/blocks/block-log.js';
import type { SharedLogPlan } from '../../log/blocks/shared-log.js';
import type { Listener } from '../../log/memory/feed.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { backoffMs } from '../../platform/scheduling/backoff.js';
import type { FullParts } from '../full-parts.js';
import type { SharedWriter } from './shared-writer.js';
import type { WriterElection } from './writer-election.js';

/** Heartbeats sent, and checked, within `takeoverMs`. */
const CHECKS = 6;

/** After a rebuild, the process pauses for this many times as long as it took. */
const PAUSE_PER_REBUILD = 4;

/** The longest pause after a rebuild that has failed, in ms. */
const RETRY_MS_MAX = 600_000;

interface ProjectionKeeperParts {
  readonly parts: FullParts;
  readonly projector: Projector;
  readonly log: BlockLog;
  readonly writer: SharedWriter;
  readonly election: WriterElection;
  readonly plan: Pick<SharedLogPlan, 'writers' | 'takeoverMs'>;
}

/** Returns undefined if there is nothing to do. A single writer rebuilds stale projections when it takes over. */
export function keepProjections(given: Omit<ProjectionKeeperParts, 'projector'>): Pick<Listener, 'end'> | undefined {
  const { projector } = given.parts;
  if (projector === undefined || given.plan.writers !== 'many') return undefined;
  const keeper = new ProjectionKeeper({ ...given, projector });
  keeper.start();
  return keeper;
}

/** The last heartbeat of the release that owns a projection. */
interface Heartbeat {
  readonly text: string;
  /** The number of checks that have found the same one since. */
  readonly silentChecks: number;
}

const NO_HEARTBEAT: Heartbeat = { text: '', silentChecks: 0 };

/**
 * Rebuilds stale projections while all processes write to the log. A projection belongs to the release that has rebuilt
 * it last. Its processes send heartbeats, and rebuild it again when others have written. The others take it back when
 * the heartbeats stop. A wrong guess costs a rebuild: `ProjectionGuard` keeps the answers right.
 */
class ProjectionKeeper implements Listener {
  readonly #parts: ProjectionKeeperParts;
  readonly #closed = new AbortController();
  /** The projections for which this process sends heartbeats: another release may wait for them. */
  readonly #owned = new Set<string>();
  /** The projections that belong to another release. */
  readonly #foreign = new Map<string, Heartbeat>();
  /** When a projection whose rebuild has failed is tried again, and how often it has failed. */
  readonly #retries = new Map<string, { readonly at: number; readonly failures: number }>();
  #running: { readonly projection: string; readonly stopping: AbortController } | undefined;

  constructor(keeper: ProjectionKeeperParts) {
    this.#parts = keeper;
  }

  /** Runs until the store is closed. */
  start(): void {
    this.#parts.parts.feed.add(this);
    void this.#watch();
    void this.#rebuildWhenStale();
  }

  deliver(batch: AnyBatch): void {
    const name = rebuiltBy(batch);
    const definition = name === undefined ? undefined : this.#definitions.find((one) => one.name === name);
    if (definition === undefined) return;
    if (this.#running?.projection === name) this.#running!.stopping.abort();
    this.#setOwner(definition, storedVersion(batch.sequences, definition.name)!);
  }

  reset(): void {
    const { sequences } = this.#parts.parts.metadata;
    for (const definition of this.#definitions) {
      const version = storedVersion(sequences, definition.name);
      if (version !== undefined) this.#setOwner(definition, version);
    }
  }

  end(): void {
    this.#closed.abort();
    this.#running?.stopping.abort();
  }

  get #definitions(): readonly ProjectionDefinition[] {
    return this.#parts.projector.definitionsAt(this.#parts.parts.log.head);
  }

  /** A method, so that the compiler does not assume that it is unchanged after an await. */
  #isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  #setOwner({ name, version }: ProjectionDefinition, stored: number): void {
    this.#retries.delete(name);
    if (stored === version && !this.#hasOtherDependencies(name)) {
      this.#owned.add(name);
      this.#foreign.delete(name);
    } else {
      this.#owned.delete(name);
      this.#foreign.set(name, NO_HEARTBEAT);
    }
  }

  #hasOtherDependencies(name: string): boolean {
    return this.#parts.projector.changeOf(name, this.#parts.parts.metadata.sequences) !== undefined;
  }

  /** Sends and reads heartbeats, also during a rebuild. */
  async #watch(): Promise<void> {
    const { log, plan } = this.#parts;
    while (!this.#isClosed()) {
      try {
        await Promise.all(Array.from(this.#owned, (name) => log.sendHeartbeat(heartbeatOf(name))));
        await Promise.all(Array.from(this.#foreign, ([name, last]) => this.#checkHeartbeat(name, last)));
      } catch (error) {
        // The database does not answer, so the other processes may be alive.
        for (const name of this.#foreign.keys()) this.#foreign.set(name, NO_HEARTBEAT);
        if (!this.#isClosed()) log.report(error);
      }
      await log.tick(plan.takeoverMs / CHECKS, this.#closed.signal);
    }
  }

  async #checkHeartbeat(name: string, last: Heartbeat): Promise<void> {
    const text = await this.#parts.log.readHeartbeat(heartbeatOf(name));
    if (this.#foreign.get(name) !== last) return;
    const silentChecks = text === last.text ? last.silentChecks + 1 : 0;
    if (silentChecks > CHECKS) this.#foreign.delete(name);
    else this.#foreign.set(name, { text, silentChecks });
  }

  async #rebuildWhenStale(): Promise<void> {
    const checkMs = this.#parts.plan.takeoverMs / CHECKS;
    for (let tookMs = 0; ;) {
      await platform.wait(Math.max(checkMs, PAUSE_PER_REBUILD * tookMs), this.#closed.signal);
      const start = platform.elapsed();
      for (const definition of this.#definitions) if (this.#isDue(definition)) await this.#rebuild(definition);
      if (this.#isClosed()) return;
      tookMs = platform.elapsed() - start;
    }
  }

  #isDue(definition: ProjectionDefinition): boolean {
    const { parts, writer, election } = this.#parts;
    const { projectionGuard: guard, log } = parts;
    const { name } = definition;
    if (this.#isClosed() || election.current.role !== 'writer' || log.head === 0) return false;
    if (this.#foreign.has(name) || platform.elapsed() < (this.#retries.get(name)?.at ?? 0)) return false;
    // Only a rebuild shows whether other defaults, indexes or callbacks have made a difference.
    if (!guard.isStale(definition) && !(this.#hasOtherDependencies(name) && canBuild(parts, writer, definition)))
      return false;
    // `store.rebuild` may have replaced it. The projections that it reads come first.
    const all = this.#definitions;
    const waiting = withReaders(all, (one) => one !== definition && guard.isStale(one));
    return all.includes(definition) && !waiting.includes(definition);
  }

  async #rebuild(definition: ProjectionDefinition): Promise<void> {
    const { parts, writer, plan } = this.#parts;
    const { name } = definition;
    const stopping = new AbortController();
    this.#running = { projection: name, stopping };
    this.#owned.add(name);
    try {
      await new ProjectionRebuilder(parts, writer).repair(definition, stopping.signal);
    } catch (error) {
      // Another process was first, or the store was restored, erased or closed.
      if (this.#isClosed() || (error instanceof MemoirError && ['WaitAborted', 'StoreClosed'].includes(error.code)))
        return;
      const earlier = this.#retries.get(name)?.failures ?? 0;
      const pauseMs = backoffMs({ firstMs: plan.takeoverMs, maxMs: Math.max(plan.takeoverMs, RETRY_MS_MAX) }, earlier);
      this.#retries.set(name, { at: platform.elapsed() + pauseMs, failures: earlier + 1 });
      // Another release may be able to build it.
      this.#owned.delete(name);
      if (earlier === 0) parts.settings.onError(rebuildError(name, error));
    } finally {
      this.#running = undefined;
    }
  }
}

function rebuildError(projection: string, cause: unknown): MemoirError {
  const message =
    `another release has written to the log, and rebuilding the projection ${projection} has failed. It is tried ` +
    `again with growing pauses: ${messageOf(cause)}`;
  return new MemoirError('ProjectionStale', message, { projection, cause });
}

/** A digest, because databases restrict the characters of keys. */
function heartbeatOf(projection: string): string {
  return `projection-${crc32c(new TextEncoder().encode(projection)) >>> 0}`;
}
