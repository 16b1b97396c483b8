import {
  isSameRelease,
  releaseFromJson,
  releaseToJson,
  type DescribedRelease,
  type ListedRelease,
} from '../features/release-order/listed-release.js';
import { ReleaseOrder } from '../features/release-order/release-order.js';
import type { ReleaseRecords } from './catalog.js';

/** A record about a listed release: it has started again after another one, or a store has refused it. */
const REMARK = /^\{"(returnsTo|refused)":(\d+)\}$/;

/** The releases in a catalog, oldest first. @throws (rejects) `Damaged` */
export async function loadReleases(records: Pick<ReleaseRecords, 'load'>): Promise<readonly ListedRelease[]> {
  return releasesIn(await records.load(1));
}

function releasesIn(texts: ReadonlyMap<number, string>): readonly ListedRelease[] {
  const releases: ListedRelease[] = [];
  const abandoned = new Set<number>();
  const refused = new Set<number>();
  let current = 0;
  for (const [number, text] of [...texts].sort(([a], [b]) => a - b)) {
    const [, remark, about] = REMARK.exec(text) ?? [];
    if (remark === undefined) {
      for (const one of releases) if (one.number > current) abandoned.add(one.number);
      releases.push(releaseFromJson(number, text));
      current = number;
    } else if (remark === 'refused') refused.add(Number(about));
    else if (texts.has(Number(about))) {
      current = Number(about);
      abandoned.delete(current);
    }
  }
  return releases.map((one) => ({
    ...one,
    isCurrent: one.number === current,
    isAbandoned: abandoned.has(one.number),
    wasRefused: refused.has(one.number),
  }));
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
  async join({ wake, readOnly }: { readonly wake: boolean; readonly readOnly: boolean }): Promise<void> {
    await this.refresh();
    for (;;) {
      const { listed, own } = this.order;
      // Where no process wakes stores, those that do not are the program, and no scripts.
      const isScript = !wake && listed.some(({ wakes }) => wakes);
      const known = listed.find((one) => one.wakes === wake && isSameRelease(one, own));
      if (readOnly || isScript || known?.isCurrent === true) return;
      if (await this.#add(known ? JSON.stringify({ returnsTo: known.number }) : releaseToJson(own, wake))) return;
    }
  }

  /** Call when a store has refused this release. Catching up cannot know that, and would apply its `drop` later. */
  async recordRefusal(): Promise<void> {
    for (;;) {
      const { listed, own } = this.order;
      const known = listed.findLast((one) => isSameRelease(one, own));
      if (known === undefined || (known.drop ?? []).length === 0) return;
      const text = JSON.stringify({ refused: known.number });
      if ([...this.#texts.values()].includes(text) || (await this.#add(text))) return;
    }
  }

  /** Returns false if another process has added a record first. */
  async #add(text: string): Promise<boolean> {
    const number = this.#next;
    await this.#records.add(number, text);
    await this.refresh();
    return this.#texts.get(number) === text;
  }
}
