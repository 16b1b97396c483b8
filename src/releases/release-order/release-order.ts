// Lets a store of a set catch up with the releases that it has not seen.
// See src/tenants/README.md#the-order-of-releases.
//
// - Missed releases are added to the log's schema history in list order, as if each had opened the log.
// - This needs only their definitions. A release that the log would have refused is skipped.
// - Upgrades need the code of the running release, so catching up stops at an upgrade from a newer release.

import { addRelease, addUpgradingRelease } from '../../codecs/schema-history/add-release.js';
import { stillAwaited } from '../../codecs/schema-history/awaited-handlers.js';
import { isIncomplete, type CaughtUpHistory, type FoundHistory } from '../../codecs/schema-history/releases.js';
import {
  allIdentities,
  emptyHistory,
  type Handler,
  type Release,
  type SchemaHistory,
  type SchemaRecord,
} from '../../codecs/schema-history/schema-history.js';
import { schemaText, type StoreSchema } from '../../codecs/schema/store-schema.js';
import { TextCache } from '../../platform/collections/text-cache.js';
import {
  isRecordOf,
  newestIn,
  currentIn,
  digestsOf,
  digestText,
  isPartOf,
  isSameRelease,
  type DescribedRelease,
  type ListedRelease,
} from '../../codecs/schema-history/listed-release.js';
import { isRefused, unlessIncompatible } from './refused-release.js';

export interface CaughtUp extends CaughtUpHistory {
  /** The releases that the log has missed, and would have accepted. */
  readonly missed: readonly ListedRelease[];
  /** The schema of the missed release that precedes the running one, and the history up to that point. */
  readonly previous?: { readonly schema: StoreSchema; readonly history: SchemaHistory };
  /** The newer release at which catching up stopped, because it has new upgrades. */
  readonly waitsFor?: ListedRelease;
}

/** Results are cached, because most stores of a set share a few histories. */
const caches = new WeakMap<readonly ListedRelease[], TextCache<CaughtUp>>();

/** The ordered releases that all tenants share, and the running release's place among them. */
export class ReleaseOrder {
  readonly listed: readonly ListedRelease[];
  readonly own: DescribedRelease;
  /** The running release's number in the list, by full or partial match. Infinity if unlisted, so it sorts last. */
  readonly number: number;
  /** False if a process that wakes stores has listed exactly these definitions. */
  readonly mayBeScript: boolean;
  /** True if the current release has a handler of an effect that the running one lacks. */
  readonly lacksCurrentEffects: boolean;
  readonly #current: ListedRelease | undefined;

  constructor(listed: readonly ListedRelease[], own: DescribedRelease) {
    this.listed = listed;
    this.own = own;
    const found =
      listed.findLast((one) => isSameRelease(one, own)) ??
      listed.findLast((one) => digestsOf(one)[0] === digestsOf(own)[0]) ??
      listed.findLast((one) => isPartOf(one, own) && String(one.upgrades) === String(own.upgrades)) ??
      listed.findLast((one) => isPartOf(one, own));
    this.number = found?.number ?? Infinity;
    this.mayBeScript = !listed.some((one) => one.wakes && isSameRelease(one, own));
    this.#current = currentIn(listed);
    const handlers = new Set(own.handlers?.map(String));
    this.lacksCurrentEffects = this.#current?.handlers?.some((one) => !handlers.has(String(one))) === true;
  }

  /** The handlers of rolled-back releases that no release has had since and, for a script, those of the program. */
  awaitedIn(history: SchemaHistory): readonly Handler[] {
    let awaited: readonly Handler[] = [];
    let followed: readonly Handler[] = [];
    for (const listed of this.listed.filter(({ number }) => number <= this.number)) {
      const { handlers = [] } = history.releases.findLast((one) => isRecordOf(listed, one)) ?? {};
      if (this.#isAbandoned(listed)) awaited = stillAwaited(history, [...awaited, ...handlers], followed);
      else {
        awaited = stillAwaited(history, awaited, handlers, listed.drop);
        followed = handlers;
      }
    }
    return [...awaited, ...this.#programIn(history).flatMap(({ handlers = [] }) => handlers)];
  }

  /** If a script is running, returns the program's releases, whose effects must receive the script's events. */
  #programIn({ releases }: SchemaHistory): readonly Release[] {
    if (!this.mayBeScript) return [];
    if (this.#current?.wakes === true) {
      const fromCurrent = this.listed.slice(this.listed.indexOf(this.#current));
      return releases.filter((one) => fromCurrent.some((listed) => isRecordOf(listed, one)));
    }
    // A set that only memoir 0.4 has written lists no releases.
    return (this.own.handlers ?? []).length === 0 ? releases.filter((one) => 'handlers' in one).slice(-1) : [];
  }

  /** The predecessor of the running release in a log. Undefined if that is simply the log's last writer. */
  previousIn(found: FoundHistory): CaughtUp['previous'] {
    const { history, newest } = found;
    const { previous } = this.catchUp(found);
    const written = newest?.record && history.releases[newest.record.release];
    const followed = this.listed.filter((one) => !this.#isAbandoned(one));
    if (previous !== undefined || written === undefined || followed.some((one) => isRecordOf(one, written)))
      return previous;
    // The last writer was a script or a rolled-back release.
    const program = newestIn(followed, history);
    return program && { schema: placedIn(history, program), history };
  }

  /** True if a later release is listed, or if the running one has only a part of a listed release. */
  get isOlderOrScript(): boolean {
    const listed = this.listed.find(({ number }) => number === this.number);
    return listed !== undefined && (listed !== this.listed.at(-1) || !isSameRelease(listed, this.own));
  }

  /** The releases that were the target of a rollback. */
  rollbacksIn(history: SchemaHistory): readonly StoreSchema[] {
    const abandoned = this.listed.map((one) => this.#isAbandoned(one));
    return this.listed.filter((_, i) => !abandoned[i] && abandoned[i + 1]).map((one) => placedIn(history, one));
  }

  /** The number of the release that has introduced an upgrade. */
  releaseOf(upgrade: string): number {
    return this.listed.find(({ upgrades }) => upgrades.includes(upgrade))?.number ?? Infinity;
  }

  /** Adds the releases that a log has missed to its history. @param end the number of the first release to omit */
  catchUp(found: FoundHistory, end = Infinity): CaughtUp {
    const seen = newestIn(this.listed, found.history)?.number ?? 0;
    const unseen = this.listed.filter(({ number }) => number > seen && number < end);
    if (unseen.length === 0) return { history: found.history, missed: [] };
    const { history, recorded, newest } = found;
    const written = newest && [schemaText(newest), newest.record?.ids];
    const key = JSON.stringify([this.number, digestsOf(this.own), end, recorded, written, history]);
    const add = (): CaughtUp => this.#add(found, [...this.#returnedDrop(history, seen), ...unseen], seen > 0);
    return caches.getOrInsertComputed(this.listed, () => new TextCache()).get(key, add);
  }

  /**
   * The release whose `drop` a log was spared, if the program has since gone back to it, and built the running release
   * on it.
   *
   * @param seen the number of the newest release that the log knows
   */
  #returnedDrop({ releases }: SchemaHistory, seen: number): readonly ListedRelease[] {
    const at = this.listed.findLastIndex((one) => one.number <= seen && !this.#isAbandoned(one));
    const target = this.listed[at];
    if (target?.drop === undefined || target.drop.length === 0 || this.listed[at + 1]?.isAbandoned !== true) return [];
    const isBuiltOn = this.listed.slice(at + 1).some((one) => one.number <= this.number && !this.#isAbandoned(one));
    return isBuiltOn && !releases.some((one) => digestText(one) === digestsOf(target)[0]) ? [target] : [];
  }

  #add(found: FoundHistory, unseen: readonly ListedRelease[], isOfSet: boolean): CaughtUp {
    const hasData = found.newest !== undefined;
    let result: CaughtUp = { history: found.history, missed: [] };
    let stopped: CaughtUp | undefined;
    let followed = found.newest;
    for (const release of unseen) {
      const isNewer = release.number > this.number;
      const isNew = (upgrade: string): boolean => this.releaseOf(upgrade) === release.number;
      if (isNewer && release.upgrades.some(isNew)) stopped ??= { ...result, waitsFor: release };
      const rollbacks = this.rollbacksIn(result.history);
      if (isRefused(release, result.history, { data: found.newest, rollbacks })) continue;
      const isTakenBack = this.#isAbandoned(release) || release.wasRefused === true;
      // Data that the running release defines must survive a rollback, and an import, which can be newer than the list.
      // They also survive the `'all'` that 0.12 and older can have listed, which drops a name whose alias came later.
      const sparesOwn = hasData && (isNewer || isTakenBack || !isOfSet || release.drop === 'all');
      // All drops are skipped if their extent is unknown: with the `'all'` that 0.12 and older can have listed, or
      // with a script's partial definitions.
      const sparesAll = hasData && isTakenBack && (release.drop === 'all' || this.number === Infinity);
      const applied = sparesAll ? { ...release, drop: [] } : release;
      const { history, ...place } = this.#withRelease(result.history, applied, isIncomplete(found), sparesOwn);
      if (stopped !== undefined && this.#ownIds(history) === undefined) break;
      // The history stays empty here, or the schema would be treated as one that the log has recorded.
      const written = { ...release, record: { ...place, history: emptyHistory() } };
      if (!this.#isAbandoned(release)) followed = written;
      // The store records the running release itself, in two steps if the release has upgrades.
      const isOwn = release.number === this.number && digestsOf(release)[0] === digestsOf(this.own)[0];
      const isLeftToStore = isOwn && release === this.listed.at(-1);
      result = {
        ...result,
        missed: [...result.missed, release],
        ...(!isLeftToStore && { history }),
        // A store that comes from elsewhere has not followed these releases.
        ...(isOfSet && release.number < this.number && { previous: { schema: followed ?? written, history } }),
      };
    }
    return stopped === undefined ? result : { ...stopped, ahead: result.history };
  }

  /** An unlisted running release succeeds the current one, so it abandons any release listed after that. */
  #isAbandoned({ number, isAbandoned = false }: ListedRelease): boolean {
    return isAbandoned || (this.number === Infinity && number > (this.#current?.number ?? Infinity));
  }

  /** @param sparesOwn true to skip the names in `drop` that would remove something the running release defines */
  #withRelease(before: SchemaHistory, release: ListedRelease, lacksFiles: boolean, sparesOwn: boolean): SchemaRecord {
    const { drop = [] } = release;
    const whole = addUpgradingRelease(before, release, lacksFiles);
    if (!sparesOwn || drop.length === 0) return whole;
    const withoutDrop = addRelease(before, { ...release, drop: [] }).history;
    const isHarmless = ({ history }: SchemaRecord): boolean => this.#ownIds(history) === this.#ownIds(withoutDrop);
    if (isHarmless(whole)) return whole;
    const dropping = (names: readonly string[]) => addRelease(withoutDrop, { ...release, drop: names });
    return dropping(drop === 'all' ? [] : drop.filter((name) => isHarmless(dropping([name]))));
  }

  /** Serializes the ids that the running release's names have in a history. Undefined if two were merged. */
  #ownIds(history: SchemaHistory): string | undefined {
    const resolved = unlessIncompatible(() => addRelease(history, this.own));
    if (resolved === undefined) return undefined;
    // New identities and merges are included, because dropping the target of an alias changes them.
    const created = allIdentities(resolved.history).length - allIdentities(history).length;
    return JSON.stringify([resolved.ids, resolved.history.merges, created]);
  }
}

/** The schema of a listed release, with the ids that its names have in a history. */
function placedIn({ releases }: SchemaHistory, listed: ListedRelease): StoreSchema {
  const release = releases.findLastIndex((one) => isRecordOf(listed, one));
  return { ...listed, record: { history: emptyHistory(), release, ids: releases[release]?.ids ?? {} } };
}
