import {
  isSameRelease,
  releaseFromJson,
  releaseToJson,
  type DescribedRelease,
  type ListedRelease,
} from '../features/release-order/listed-release.js';
import { ReleaseOrder } from '../features/release-order/release-order.js';
import type { ReleaseRecords } from './catalog.js';
import type { CheckedOptions } from './stores-settings.js';

/** The record that a listed release has started again after another one. */
const RETURN = /^\{"returnsTo":(\d+)\}$/;

/** The releases in a catalog, oldest first. @throws (rejects) `Damaged` */
export async function loadReleases(records: Pick<ReleaseRecords, 'load'>): Promise<readonly ListedRelease[]> {
  return releasesIn(await records.load(1));
}

function releasesIn(texts: ReadonlyMap<number, string>): readonly ListedRelease[] {
  const releases: ListedRelease[] = [];
  const abandoned = new Set<number>();
  let current = 0;
  for (const [number, text] of [...texts].sort(([a], [b]) => a - b)) {
    const returnsTo = Number(RETURN.exec(text)?.[1]);
    if (Number.isNaN(returnsTo)) {
      for (const one of releases) if (one.number > current) abandoned.add(one.number);
      releases.push(releaseFromJson(number, text));
      current = number;
    } else if (texts.has(returnsTo)) {
      abandoned.delete(returnsTo);
      current = returnsTo;
    }
  }
  return releases.map((one) => ({ ...one, isCurrent: one.number === current, isAbandoned: abandoned.has(one.number) }));
}

/** What a process knows of the releases in its catalog. */
export class ReleaseList {
  order: ReleaseOrder;
  readonly #records: ReleaseRecords;
  #texts: ReadonlyMap<number, string> = new Map();
  #next = 1;

  constructor(records: ReleaseRecords, own: DescribedRelease) {
    this.#records = records;
    this.order = new ReleaseOrder([], own);
  }

  /** Reads what other processes have added. @throws (rejects) `Damaged` */
  async refresh(): Promise<void> {
    const added = await this.#records.load(this.#next);
    if (added.size === 0) return;
    const texts = new Map([...this.#texts, ...added]);
    this.order = new ReleaseOrder(releasesIn(texts), this.order.own);
    this.#texts = texts;
    for (const number of added.keys()) this.#next = Math.max(this.#next, number + 1);
  }

  /** Makes the release of this process the current one, unless the process is a script or only reads. */
  async join({ wake, readOnly }: CheckedOptions): Promise<void> {
    await this.refresh();
    for (;;) {
      const { listed, own } = this.order;
      // Where no process wakes stores, those that do not are the program, and no scripts.
      const isScript = !wake && listed.some(({ wakes }) => wakes);
      const known = listed.find((one) => one.wakes === wake && isSameRelease(one, own));
      if (readOnly || isScript || known?.isCurrent === true) return;
      const number = this.#next;
      const text = known === undefined ? releaseToJson(own, wake) : JSON.stringify({ returnsTo: known.number });
      await this.#records.add(number, text);
      await this.refresh();
      if (this.#texts.get(number) === text) return;
    }
  }
}
