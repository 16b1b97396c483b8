import { createStore, type ErasureReceipt } from '../../../../src/entries/index.js';
import { events, tables } from '../../../support/projections/auctions.js';
import type { Db, Row, Store, Tx } from '../harness/store-types.js';
import { projectionsOf, type Release } from './releases.js';

export interface Write {
  readonly kind: 'people' | 'Listed' | 'Bid';
  readonly item: string;
  readonly person: string;
  readonly n: number;
}

/** The rows of projections, by name. */
export type State = Readonly<Record<string, readonly Row[]>>;

export function applyWrites(tx: Tx, writes: readonly Write[]): void {
  for (const { kind, item, person, n } of writes) {
    if (kind === 'people') tx['people']!.put({ id: person, n });
    else tx.emit(kind, { item, person, n }, {});
  }
}

export function rowsOf(db: unknown, table: string): readonly Row[] {
  return [...(db as Db)[table]!.scan()];
}

export function stateOf(db: unknown, names: readonly string[]): State {
  return Object.fromEntries(names.map((name) => [name, rowsOf(db, name)]));
}

/** What has happened to a store. */
export class Model {
  /** The transactions as the erasures have left them, by offset. */
  readonly transactions = new Map<number, readonly Write[]>();
  /** What the writer showed while an offset was its head. The states between the builds of a release are missing. */
  readonly recorded = new Map<number, State>();
  readonly receipts: ErasureReceipt[] = [];
  /** The people whose whole rows are erased. */
  readonly erased: string[] = [];
  /** The head after the running release has opened the store. */
  releasedAt = 0;

  /** The oracle: the states of a new store that has the projections of a release, and gets the same transactions. */
  statesUnder(release: Release, head: number): readonly State[] {
    const projections = projectionsOf(release);
    const names = projections.map(({ name }) => name);
    using created = createStore({ tables, events, projections });
    const store = created as unknown as Store;
    return Array.from({ length: head + 1 }, (_, offset) => {
      void store.transact((tx) => applyWrites(tx, this.transactions.get(offset) ?? []));
      return store.read((db) => stateOf(db, names));
    });
  }

  erase(person: string, isWhole: boolean): void {
    const erased = (write: Write): readonly Write[] => {
      if (write.person !== person) return [write];
      if (!isWhole) return [{ ...write, n: 0 }];
      return write.kind === 'people' ? [] : [{ ...write, person: 'erased', n: 0 }];
    };
    for (const [offset, writes] of this.transactions) this.transactions.set(offset, writes.flatMap(erased));
    if (isWhole) this.erased.push(person);
  }

  /** The recorded rows with the fields of a release; undefined if the writer did not show the table. */
  recordedRows(table: string, offset: number, release: Release): readonly Row[] | undefined {
    return this.recorded.get(offset)?.[table]?.map(({ seller, ...row }) => {
      if (seller === undefined || release.seller === 'absent') return row;
      // An erasure searches the fields that its release does not define.
      return { ...row, seller: this.erased.includes(seller as string) ? 'erased' : seller };
    });
  }

  /** True if a receipt says that the recorded state cannot be read. */
  isLost(table: string, offset: number): boolean {
    const lost = this.receipts
      .flatMap(({ lostHistory }) => lostHistory)
      .filter(({ projection }) => projection === table);
    return lost.some(({ states }) => states.some(({ from, to }) => from <= offset && offset <= to));
  }

  isSearched(table: string): boolean {
    return this.receipts.some(({ searched }) => searched.includes(table));
  }
}
