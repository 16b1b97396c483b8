// Refuses a new release that cannot read the stores, or omits their data or their waiting work, before the catalog
// lists it. See src/tenants/README.md#checking-a-release.

import { currentSchema } from '../codecs/evolution/current-schema.js';
import { schemaIncompatibilities } from '../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../codecs/evolution/schema-mapping.js';
import { loadHistory } from '../snapshots/encoding/log-history.js';
import { newestIn, type ListedRelease } from '../codecs/schema-history/listed-release.js';
import { unlessIncompatible } from '../releases/release-order/refused-release.js';
import type { FollowedLog, LogPlan } from '../log/byte-log.js';
import { MemoirError, show } from '../platform/errors.js';
import { commitToMemory } from '../store/full-parts.js';
import type { FullSettings } from '../store/full-settings.js';
import { settingsWith } from '../store/opening/open-log.js';
import { checkNewRelease, nameCheckWithoutState } from '../store/planning/check-release.js';
import { defaultWindow, startingEmpty } from '../store/recovery/history-window.js';
import { replayLog } from '../store/recovery/recover-store.js';
import type { CatalogReader } from './catalog.js';
import { logOfReleases } from './release-log.js';
import type { RecordedReleases } from '../codecs/schema-history/release-records.js';
import type { CheckedOptions } from './stores-settings.js';

/** The most stores that are examined, so that a large set starts in seconds. */
const SAMPLE_MAX = 200;

/** What the newest schema of a log says about the new release. */
interface Comparison {
  readonly isReadable: boolean;
  /** The number of the last predecessor that has opened the log; 0 if none has. */
  readonly release: number;
  /** The numbers of the later releases that can read it. */
  readonly readers: readonly number[];
}

interface SampledStore extends Comparison {
  readonly name: string;
  readonly log: LogPlan;
}

export class ReleaseCheck {
  readonly #options: CheckedOptions;
  readonly #recorded: RecordedReleases;
  readonly #listed: readonly ListedRelease[];
  /** The releases before the new one, without those that were rolled back. */
  readonly #predecessors: readonly ListedRelease[];

  /** @param recorded the records as they would be with the new release */
  constructor(options: CheckedOptions, recorded: RecordedReleases) {
    this.#options = options;
    this.#recorded = recorded;
    this.#listed = recorded.listed();
    this.#predecessors = this.#listed.slice(0, -1).filter(({ isAbandoned }) => isAbandoned !== true);
  }

  /** Changes nothing. @throws (rejects) `SchemaIncompatible` */
  async run(): Promise<void> {
    const isReadable = await this.#readsPredecessors();
    const omitsNames = await this.#omitsNames();
    const mayStrandWork = this.#mayStrandWork();
    if (isReadable && !omitsNames && !mayStrandWork) return;
    const catalog = await this.#options.logs.read();
    try {
      const sample = await this.#sample(catalog);
      if (!isReadable) for (const store of unreadableAmong(sample)) await this.#try(store, load);
      if (!omitsNames && !mayStrandWork) return;
      for (const store of sample)
        if (store.isReadable) await this.#try(store, mayStrandWork ? checkState : searchNames);
    } finally {
      await catalog.close();
    }
  }

  /**
   * True if the new release can read its predecessors' schemas, back to the last one recorded as accepted. Later ones
   * count too, because creating a store does not record that it accepts the release.
   */
  async #readsPredecessors(): Promise<boolean> {
    for (const release of this.#predecessors.toReversed()) {
      const log = unlessIncompatible(() => logOfReleases(this.#listed.slice(0, this.#listed.indexOf(release) + 1)));
      if (log !== undefined && (await this.#compare(log))?.isReadable === false) return false;
      if (this.#recorded.has('accepted', release)) break;
    }
    return true;
  }

  /** True if the new release does not account for a name of its predecessors, which a store may have data for. */
  async #omitsNames(): Promise<boolean> {
    if (this.#predecessors.length === 0) return false;
    const log = unlessIncompatible(() => logOfReleases(this.#listed.slice(0, -1)));
    const omits = (settings: FullSettings) => unlessIncompatible(() => nameCheckWithoutState(settings)) !== undefined;
    return log !== undefined && (await this.#reading(log, omits));
  }

  /** True if the new release lacks something that the deliveries and timers of the program before it may need. */
  #mayStrandWork(): boolean {
    const own = this.#listed.at(-1)!;
    const previous = this.#predecessors.findLast(({ wakes }) => wakes) ?? this.#predecessors.at(-1);
    if (previous === undefined) return false;
    const kept = new Set(needsOfWork(own));
    return needsOfWork(previous).some((one) => !kept.has(one));
  }

  /** Compares a sample of stores with the new release. Skips empty, damaged or unavailable ones. */
  async #sample(catalog: CatalogReader): Promise<readonly SampledStore[]> {
    const stores: SampledStore[] = [];
    let examined = 0;
    for await (const name of catalog.list('')) {
      const found = await catalog.find(name).catch(() => undefined);
      const comparison = found && (await this.#compare(found.log).catch(() => undefined));
      if (comparison !== undefined) stores.push({ name, log: found!.log, ...comparison });
      if (++examined === SAMPLE_MAX) break;
    }
    return stores;
  }

  /** Undefined if the log has no schema. */
  #compare(plan: LogPlan): Promise<Comparison | undefined> {
    return this.#reading(plan, (settings) => {
      const { found } = settings.releases!;
      const { newest, history } = found;
      if (newest === undefined) return undefined;
      const faults = () => schemaIncompatibilities(SchemaMapping.of(newest, currentSchema(settings)));
      return {
        isReadable: unlessIncompatible(faults)?.length === 0,
        release: newestIn(this.#predecessors, history)?.number ?? 0,
        readers: settings.releaseOrder!.catchUp(found).missed.map(({ number }) => number),
      };
    });
  }

  async #try({ name, log: plan }: SampledStore, read: (settings: FullSettings, log: FollowedLog) => Promise<unknown>) {
    try {
      await this.#reading(plan, read);
    } catch (error) {
      if (!(error instanceof MemoirError) || error.code !== 'SchemaIncompatible') return;
      const { reason, reasons } = error;
      const message = `this release does not start, because it cannot open the store ${show(name)}: ${error.message}`;
      throw new MemoirError(error.code, message, { ...(reason && { reason }), ...(reasons && { reasons }) });
    }
  }

  async #reading<A>(plan: LogPlan, read: (settings: FullSettings, log: FollowedLog) => A | Promise<A>): Promise<A> {
    const inSet = { ...plan, listedReleases: this.#listed };
    const settings = settingsWith(inSet, { ...this.#options.inMemory, onError() {} });
    const log = await plan.follow!(settings.onError);
    try {
      await loadHistory(settings.releases, log);
      return await read({ ...settings, keep: { batches: 1 }, retain: 'all' }, log);
    } finally {
      await log.close();
    }
  }
}

/** Loads a store to confirm that it cannot open: its incompatible schema may have no data written under it. */
function load(settings: FullSettings, log: FollowedLog) {
  const history = startingEmpty(defaultWindow(settings, log), log);
  return replayLog(settings, log, { history, createCommitter: commitToMemory });
}

/** Checks the names, too. The waiting work is known only after the store has been loaded. */
async function checkState(settings: FullSettings, log: FollowedLog): Promise<void> {
  const { parts } = await load(settings, log);
  await checkNewRelease(parts, log);
}

/** A text for each effect handler, version of an event type and function in `repeats`, and one for all commands. */
function needsOfWork({ handlers = [], events = [], repeats }: ListedRelease): readonly string[] {
  return [...handlers, ...events.map(({ name, version }) => [name, version]), ...repeats].map((one) =>
    JSON.stringify(one),
  );
}

async function searchNames(settings: FullSettings, log: FollowedLog): Promise<void> {
  const check = nameCheckWithoutState(settings);
  await check?.search.searchLog(log, settings.codec);
  check?.finish();
}

/**
 * The sampled stores of the last release that opened any. Returns none if the new release can read one of them, or can
 * read an older store that the last release cannot, in which case the new release is a fix for it.
 */
function unreadableAmong(stores: readonly SampledStore[]): readonly SampledStore[] {
  const last = Math.max(...stores.map(({ release }) => release));
  const readable = stores.filter(({ isReadable }) => isReadable);
  if (readable.some(({ release, readers }) => release === last || !readers.includes(last))) return [];
  return stores.filter(({ release }) => release === last);
}
