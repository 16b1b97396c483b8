// Lets a store of a set catch up with the releases that it has not seen. See ADR 062.
//
// - The history of its log gets each of them, in the order of the list, as if they had opened the log one by one.
// - That needs no code. A release that would have been refused is left out, as it would have changed nothing.
// - Upgrades are code, and run in the present release. So a store does not pass an upgrade that is newer than that.

import { addRelease, addUpgradingRelease } from '../../codecs/schema-history/add-release.js';
import { isIncomplete, type CaughtUpHistory, type FoundHistory } from '../../codecs/schema-history/releases.js';
import {
  allIdentities,
  emptyHistory,
  type Release,
  type SchemaHistory,
  type SchemaRecord,
} from '../../codecs/schema-history/schema-history.js';
import { schemaText, type StoreSchema } from '../../codecs/schema/store-schema.js';
import { getOrInsert } from '../../platform/collections/maps.js';
import { TextCache } from '../../platform/collections/text-cache.js';
import {
  currentIn,
  digestsOf,
  digestText,
  isPartOf,
  isSameRelease,
  type DescribedRelease,
  type ListedRelease,
} from './listed-release.js';
import { isRefused, unlessIncompatible } from './refused-release.js';

export interface CaughtUp extends CaughtUpHistory {
  /** The releases that the log has missed, and would have accepted. */
  readonly missed: readonly ListedRelease[];
  /** The one of these that the running release follows, with the history before the running one. */
  readonly previous?: { readonly schema: StoreSchema; readonly history: SchemaHistory };
  /** The newer release before whose upgrades it has stopped. */
  readonly waitsFor?: ListedRelease;
}

/** Most stores of a set have one of a few histories. */
const caches = new WeakMap<readonly ListedRelease[], TextCache<CaughtUp>>();

/** The releases of a set of stores, and the place of the running one among them. */
export class ReleaseOrder {
  readonly listed: readonly ListedRelease[];
  readonly own: DescribedRelease;
  /** That of the listed release which it is, or is part of. Otherwise Infinity: it comes after all others. */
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

  /** For a script: the releases of a history whose effects must get its events. */
  programIn({ releases }: SchemaHistory): readonly Release[] {
    if (!this.mayBeScript) return [];
    if (this.#current?.wakes === true) {
      const fromCurrent = this.listed.slice(this.listed.indexOf(this.#current));
      return releases.filter((one) => fromCurrent.some((listed) => isRecordOf(listed, one)));
    }
    // The program may be one of memoir 0.4, which lists no releases.
    return (this.own.handlers ?? []).length === 0 ? releases.filter((one) => 'handlers' in one).slice(-1) : [];
  }

  /** The release that the running one follows in a log, unless that is the one which has written it last. */
  previousIn(found: FoundHistory): CaughtUp['previous'] {
    const { history, newest } = found;
    const { previous } = this.catchUp(found);
    const written = newest?.record && history.releases[newest.record.release];
    const followed = this.listed.filter((one) => !this.#isAbandoned(one));
    if (previous !== undefined || written === undefined || followed.some((one) => isRecordOf(one, written)))
      return previous;
    // A script has written it, or a release that the team has gone back from.
    const program = newestIn(followed, history);
    return program && { schema: placedIn(history, program), history };
  }

  /** The releases that the team has gone back to. */
  rollbacksIn(history: SchemaHistory): readonly StoreSchema[] {
    const abandoned = this.listed.map((one) => this.#isAbandoned(one));
    return this.listed.filter((_, i) => !abandoned[i] && abandoned[i + 1]).map((one) => placedIn(history, one));
  }

  /** The number of the release that has introduced an upgrade. */
  releaseOf(upgrade: string): number {
    return this.listed.find(({ upgrades }) => upgrades.includes(upgrade))?.number ?? Infinity;
  }

  /** @param end the number of the first release to leave out */
  catchUp(found: FoundHistory, end = Infinity): CaughtUp {
    const seen = newestIn(this.listed, found.history)?.number ?? 0;
    const unseen = this.listed.filter(({ number }) => number > seen && number < end);
    if (unseen.length === 0) return { history: found.history, missed: [] };
    const { history, recorded, newest } = found;
    const written = newest && [schemaText(newest), newest.record?.ids];
    const key = JSON.stringify([this.number, digestsOf(this.own), end, recorded, written, history]);
    return getOrInsert(caches, this.listed, () => new TextCache()).get(key, () => this.#add(found, unseen, seen > 0));
  }

  #add(found: FoundHistory, unseen: readonly ListedRelease[], isOfSet: boolean): CaughtUp {
    const hasData = found.newest !== undefined;
    let result: CaughtUp = { history: found.history, missed: [] };
    let stopped: CaughtUp | undefined;
    let written = found.newest;
    let followed = written;
    for (const release of unseen) {
      const isNewer = release.number > this.number;
      const isNew = (upgrade: string): boolean => this.releaseOf(upgrade) === release.number;
      if (isNewer && release.upgrades.some(isNew)) stopped ??= { ...result, waitsFor: release };
      const upgraded = release.reads.filter((_, i) => isNew(release.upgrades[i]!)).flat();
      const rollbacks = this.rollbacksIn(result.history);
      if (isRefused(release, result.history, { data: found.newest, written, upgraded, rollbacks })) continue;
      const isTakenBack = this.#isAbandoned(release) || release.wasRefused === true;
      // Going back must not itself destroy data. Nor may an import, whose data can be newer than any listed release.
      const sparesOwn = hasData && (isNewer || isTakenBack || !isOfSet);
      // What it would destroy is not known from `'all'`, nor from the partial definitions of a script.
      const sparesAll = hasData && isTakenBack && (release.drop === 'all' || this.number === Infinity);
      const applied = sparesAll ? { ...release, drop: [] } : release;
      const { history, ...place } = this.#withRelease(result.history, applied, isIncomplete(found), sparesOwn);
      if (stopped !== undefined && this.#ownIds(history) === undefined) break;
      // With the history, this would count as something that the log has recorded.
      written = { ...release, record: { ...place, history: emptyHistory() } };
      if (!this.#isAbandoned(release)) followed = written;
      // The store records its own release, in two steps if that has upgrades.
      const isOwn = release.number === this.number && digestsOf(release)[0] === digestsOf(this.own)[0];
      const isLeftToStore = isOwn && release === this.listed.at(-1);
      result = {
        ...result,
        missed: [...result.missed, release],
        ...(!isLeftToStore && { history }),
        ...(release.number < this.number && { previous: { schema: followed ?? written, history } }),
      };
    }
    return stopped === undefined ? result : { ...stopped, ahead: result.history };
  }

  /** Definitions that the list lacks would follow the current release. */
  #isAbandoned({ number, isAbandoned = false }: ListedRelease): boolean {
    return isAbandoned || (this.number === Infinity && number > (this.#current?.number ?? Infinity));
  }

  /** @param sparesOwn true to leave out the names in `drop` that would end what the running release defines */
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

  /** What the names of the running release mean. Undefined if two of them were merged. */
  #ownIds(history: SchemaHistory): string | undefined {
    const placed = unlessIncompatible(() => addRelease(history, this.own));
    if (placed === undefined) return undefined;
    // An alias of a dropped name leads to a new identity, or to no merge.
    const created = allIdentities(placed.history).length - allIdentities(history).length;
    return JSON.stringify([placed.ids, placed.history.merges, created]);
  }
}

/** The newest release that a history has; undefined if it has none of the list. */
export function newestIn(listed: readonly ListedRelease[], { releases }: SchemaHistory): ListedRelease | undefined {
  const firsts = new Set(releases.map((one) => listed.find((it) => isRecordOf(it, one))));
  return listed.findLast((one) => firsts.has(one));
}

/** The schema of a listed release, with the ids that its names have in a history. */
function placedIn({ releases }: SchemaHistory, listed: ListedRelease): StoreSchema {
  const release = releases.findLastIndex((one) => isRecordOf(listed, one));
  return { ...listed, record: { history: emptyHistory(), release, ids: releases[release]?.ids ?? {} } };
}

function isRecordOf(listed: ListedRelease, recorded: Release): boolean {
  return digestsOf(listed).includes(digestText(recorded));
}
