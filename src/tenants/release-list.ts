import {
  addsExpiry,
  currentIn,
  isSameRelease,
  releaseToJson,
  type DescribedRelease,
  type ListedRelease,
} from '../codecs/schema-history/listed-release.js';
import { ReleaseOrder } from '../releases/release-order/release-order.js';
import { lackedEffects, StrandedWork } from '../store/planning/waiting-work.js';
import type { Catalog, ReleaseRecords } from './catalog.js';
import { RecordedReleases, remarkText } from '../codecs/schema-history/release-records.js';

/** The releases that the stores of a catalog catch up with, oldest first. @throws (rejects) `Damaged` */
export async function loadReleases(records: Pick<ReleaseRecords, 'load'>): Promise<readonly ListedRelease[]> {
  return new RecordedReleases(await records.load(1)).listed();
}

/** What a process knows of the releases in its catalog, and adds to them. */
export class ReleaseList {
  order: ReleaseOrder;
  readonly #records: ReleaseRecords;
  #texts: ReadonlyMap<number, string> = new Map();
  #recorded = new RecordedReleases(this.#texts);
  #next = 1;

  constructor(records: ReleaseRecords, own: DescribedRelease) {
    this.#records = records;
    this.order = new ReleaseOrder([], own);
  }

  /** Reads what other processes have added. @throws (rejects) `Damaged` */
  async refresh(): Promise<void> {
    const added = await this.#records.load(this.#next);
    if (added.size === 0) return;
    const { own } = this.order;
    const texts = new Map([...this.#texts, ...added]);
    this.#recorded = new RecordedReleases(texts);
    const listed = this.#recorded.listed((one) => isSameRelease(one, own));
    this.order = new ReleaseOrder(listed, own);
    this.#texts = texts;
    for (const position of added.keys()) this.#next = Math.max(this.#next, position + 1);
  }

  /**
   * Makes the release of this process the current one, unless the process is a script or only reads.
   *
   * @param checkNew gets the records as they would be with a new release, and rejects to keep it out
   */
  async join(
    options: { readonly wake: boolean; readonly readOnly: boolean },
    catalog: Pick<Catalog, 'leaveAll'>,
    checkNew: (recorded: RecordedReleases) => Promise<void>,
  ): Promise<void> {
    await this.refresh();
    if (options.readOnly) return;
    const record = this.#startRecord(options.wake);
    const { listed, own } = this.order;
    const isUnlisted = !listed.some((one) => isSameRelease(one, own));
    if (record !== undefined && isUnlisted) {
      await checkNew(new RecordedReleases(new Map(this.#texts).set(this.#next, record)));
      new StrandedWork({ drop: own.drop ?? [], releases: undefined }, lackedEffects(own, currentIn(listed))).refuse();
    }
    await this.#add(async () => {
      const text = this.#startRecord(options.wake);
      // The stores are marked before the record is added, so that the next start repeats this after a crash.
      if (text !== undefined) await this.#wakeForExpiry(catalog);
      return text;
    });
  }

  /** A closed store's wake-up time does not include the rows that only this release lets expire. */
  async #wakeForExpiry(catalog: Pick<Catalog, 'leaveAll'>): Promise<void> {
    const { listed, own } = this.order;
    if (!addsExpiry(own, listed)) return;
    const number = listed.findLast((one) => isSameRelease(one, own))?.number ?? this.#recorded.nextNumber;
    await catalog.leaveAll(number - 1);
  }

  /** Records whether a non-empty store accepted this release. Catching up relies on it, since it checks no rows. */
  report(outcome: 'accepted' | 'refused'): Promise<void> {
    return this.#add(() => {
      const { listed, own } = this.order;
      const known = listed.findLast((one) => isSameRelease(one, own));
      // A store may refuse an older release because of what a newer one has written.
      if (known === undefined || (outcome === 'refused' && known !== listed.at(-1))) return undefined;
      return this.#recorded.has(outcome, known) ? undefined : remarkText(outcome, known);
    });
  }

  /** The record that this release has started; undefined if none is needed. */
  #startRecord(wake: boolean): string | undefined {
    const { own } = this.order;
    const { all, nextNumber } = this.#recorded;
    // A process with `wake: false` is a script, not a release, but only if some recorded release wakes stores.
    if (!wake && all.some(({ wakes }) => wakes)) return undefined;
    const known = all.find((one) => one.wakes === wake && isSameRelease(one, own));
    if (known === undefined) return releaseToJson({ ...own, number: nextNumber, wakes: wake });
    return this.#recorded.hasStartedLast(known) ? undefined : remarkText('returnsTo', known);
  }

  /** Appends a record. @param record returns the text to add, if any. Called again if another append came first */
  async #add(record: () => string | undefined | Promise<string | undefined>): Promise<void> {
    for (;;) {
      const position = this.#next;
      const text = await record();
      if (text === undefined) return;
      await this.#records.add(position, text);
      await this.refresh();
      if (this.#texts.get(position) === text) return;
    }
  }
}
