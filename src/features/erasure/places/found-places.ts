import { getOrInsert } from '../../../platform/collections/maps.js';
import { MemoirError } from '../../../platform/errors.js';
import type { ErasurePlace } from '../erasure-types.js';
import { nameOf, type NamedPlaces, type Place } from './place-names.js';

/** The number of offsets that are listed for a place. */
const OFFSETS_MAX = 10;

type Option = ErasurePlace['options'][number];

/** The batch that has some data and, if they are a row of a table, its `rowId`. */
export interface Site {
  readonly offset: number;
  readonly row?: string;
}

interface Found {
  /** The table or event type of a field; otherwise the place itself. */
  readonly owner: string;
  /** The first offset of each row or batch. */
  readonly sites: Map<string | number, number>;
  readonly options: Set<Option>;
}

/** The places in which an erasure would leave values. Searching the same data again adds no duplicates. */
export class FoundPlaces {
  readonly #found = new Map<string, Found>();
  readonly #doubted = new Map<string, Found>();

  /** @param option `eraseIn` if naming the place there removes the value */
  add(place: Place, site: Site, option: Option): void {
    addTo(this.#found, place, site, option);
  }

  /** Adds a table or projection that may have values which no search finds. Naming it, or a field of it, is enough. */
  addDoubt(place: string, site: Site): void {
    addTo(this.#doubted, place, site, 'keep');
  }

  /** The places that the call has not decided on, and those in which it keeps values. */
  list({ eraseIn, keep }: NamedPlaces): Record<'open' | 'kept', readonly ErasurePlace[]> {
    const open: ErasurePlace[] = [];
    const kept: ErasurePlace[] = [];
    for (const [place, found] of this.#found)
      (keep.includes(place) || keep.includes(found.owner) ? kept : open).push(describe(place, found));
    const decided = [...keep, ...eraseIn.map(([place]) => place)];
    const owners = new Set(Array.from(this.#found.values(), ({ owner }) => owner));
    for (const [place, found] of this.#doubted) {
      if (owners.has(place)) continue;
      if (keep.includes(place)) kept.push(describe(place, found));
      else if (!decided.some((one) => one === place || one.startsWith(`${place}.`))) open.push(describe(place, found));
    }
    const byName = (a: ErasurePlace, b: ErasurePlace): number => (a.place < b.place ? -1 : 1);
    return { open: open.sort(byName), kept: kept.sort(byName) };
  }
}

function addTo(all: Map<string, Found>, place: Place, { offset, row }: Site, option: Option): void {
  const owner = typeof place === 'string' ? place : place[0];
  const { sites, options } = getOrInsert(all, nameOf(place), (): Found => ({
    owner,
    sites: new Map(),
    options: new Set(),
  }));
  sites.set(row ?? offset, Math.min(offset, sites.get(row ?? offset) ?? offset));
  options.add(option);
}

function describe(place: string, { sites, options }: Found): ErasurePlace {
  const offsets = [...new Set(sites.values())].sort((a, b) => a - b).slice(0, OFFSETS_MAX);
  return { place, count: sites.size, offsets, options: [...options].sort() };
}

/** The error contains no key and no value, since it may be logged. */
export function refusalError(table: string, places: readonly ErasurePlace[]): MemoirError {
  const found = places.map(({ place, count, offsets }) => `${place} (${count}, at offset ${offsets.join(', ')})`);
  const advice = (['eraseIn', 'keep'] as const).flatMap((option) => {
    const names = places.filter(({ options }) => options.includes(option)).map(({ place }) => `'${place}'`);
    return names.length === 0 ? [] : `${option}: [${names.join(', ')}]`;
  });
  const message =
    `nothing was erased, since values of this row of ${table} may remain in ${found.join(', ')}. Declare the ` +
    `personal fields there, or add these options: { ${advice.join(', ')} }. \`eraseIn\` changes only the person's ` +
    "own data. What `keep` names stays, so check that it is other people's, or meant to stay. " +
    "Data that hold one of the strings in `texts` count as the person's own";
  return new MemoirError('ErasureRefused', message, { table, places });
}
