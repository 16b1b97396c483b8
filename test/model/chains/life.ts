import { expect } from 'vitest';

import { avro } from '../../../src/entries/avro.js';
import {
  createStore,
  openStore,
  readSnapshot,
  type DurableStore,
  type MemoirError,
  type ProjectedStore,
  type Projection,
} from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { audit, bids, events, prices, tables, total, wealth } from '../../support/projections/auctions.js';
import type { TestRandom } from '../../support/random/test-random.js';
import type { Store, Tables } from '../harness/store-types.js';

const CHAIN = ['wealth', 'prices', 'bids', 'audit'] as const;

interface Write {
  readonly kind: 'people' | 'Listed' | 'Bid';
  readonly item: string;
  readonly person: string;
  n: number;
}

/** A store whose chain of projections changes, and the writes that it has received. */
export class Life {
  readonly #versions = { wealth: 1, prices: 1, bids: 1, audit: 1 };
  #isWide = false;
  /** How many projections of the chain the store has. With two or more, the rest follow it in the background. */
  #stored: number;
  /** The most that it has had. A release that lacks one of them cannot erase. */
  #storedMax = 0;
  readonly #isShared: boolean;
  readonly #options: object;
  readonly #people = ['person0', 'person1', 'person2'];
  #writes: Write[][] = [];
  readonly #errors: MemoirError[] = [];
  #store!: Store;
  readonly #followers = new Map<string, ProjectedStore<Tables>>();
  readonly #snapshots = new Map<string, Uint8Array>();

  constructor(
    readonly random: TestRandom,
    dir: string,
  ) {
    const medium = new BlockMedium();
    const writers = random.pick([undefined, undefined, 'one', 'many'] as const);
    this.#stored = random.below(CHAIN.length + 1);
    this.#isShared = writers !== undefined;
    this.#options = {
      log: writers ? sharedLog(() => Promise.resolve(medium.open()), { name: 'chains', writers }) : fileLog({ dir }),
      keep: random.bool(0.5) ? 'all' : { batches: 4 },
      retain: 'all',
      rebuild: random.pick(['blocking', 'blocking', 'online']),
      mode: random.pick(['development', 'production']),
      stateHash: true,
      onError: (error: MemoirError) => this.#errors.push(error),
    };
  }

  #projections(): Projection[] {
    const versions = this.#versions;
    const shape = { isWide: this.#isWide };
    return [
      wealth(versions.wealth),
      prices(versions.prices, shape),
      bids(versions.bids, shape),
      audit(versions.audit),
      total,
    ];
  }

  async open(): Promise<void> {
    const all = this.#projections();
    this.#store = (await openStore({
      tables,
      events,
      projections: all.slice(0, this.#stored),
      ...this.#options,
    } as never)) as never;
    this.#storedMax = Math.max(this.#storedMax, this.#stored);
    if (this.#stored < 2) return;
    let source: Pick<Store, 'project'> = this.#store;
    for (const projection of all.slice(this.#stored)) {
      const bytes = this.#snapshots.get(this.#snapshotName(projection.name));
      const snapshot = bytes && (await readSnapshot(bytes, { codec: avro }));
      const follower = (await source.project(projection, {
        catchUp: true,
        ...(snapshot && { snapshot }),
      })) as ProjectedStore<Tables>;
      this.#followers.set(projection.name, follower);
      source = follower;
    }
  }

  /** A snapshot fits only the same version of its projection, with sources of the same columns. */
  #snapshotName(name: string): string {
    return `${name} ${this.#versions[name as 'bids']} ${this.#isWide}`;
  }

  async close(): Promise<void> {
    this.#followers.clear();
    await this.#store.close();
  }

  async write(): Promise<void> {
    const { random } = this;
    for (let left = 1 + random.below(4); left > 0; left--) {
      const writes = Array.from({ length: 1 + random.below(2) }, () => ({
        kind: random.pick(['people', 'Listed', 'Listed', 'Bid', 'Bid', 'Bid'] as const),
        item: random.pick(['lamp', 'vase']),
        person: random.pick(this.#people),
        n: 1 + random.below(6),
      }));
      this.#writes.push(writes);
      await transact(this.#store, writes);
    }
  }

  /** Changes some versions, the columns of `prices`, and which projections are stored. */
  async release(): Promise<void> {
    const { random } = this;
    for (const [name, follower] of this.#followers)
      if (random.bool(0.5)) this.#snapshots.set(this.#snapshotName(name), await follower.snapshot().toBytes());
    await this.close();
    for (const name of CHAIN) if (random.bool(0.25)) this.#versions[name]++;
    if (random.bool(0.2)) {
      this.#isWide = !this.#isWide;
      this.#versions.prices++;
    }
    if (random.bool(0.4)) this.#stored = random.below(CHAIN.length + 1);
    await this.open();
    await this.write();
    await (this.#store as unknown as DurableStore<Tables>).waitForRebuilds();
  }

  /** Rebuilds some projections concurrently, during writes. */
  async rebuild(): Promise<void> {
    const names: readonly string[] = CHAIN.slice(0, this.#stored).filter(() => this.random.bool(0.4));
    for (const name of CHAIN) if (names.includes(name)) this.#versions[name]++;
    const changed = this.#projections().filter(({ name }) => names.includes(name));
    await Promise.all([...changed.map((one) => this.#store.rebuild(one)), this.write()]);
  }

  async erase(): Promise<void> {
    if (this.#isShared || this.#stored < this.#storedMax) return;
    const key = this.#people.shift()!;
    this.#people.push(`${key}x`);
    const { searched } = await this.#store.erase({ table: 'people', key });
    expect(searched).toEqual([]);
    this.#writes = this.#writes.map((writes) =>
      writes.filter(({ kind, person }) => kind !== 'people' || person !== key),
    );
    for (const write of this.#writes.flat()) if (write.person === key) write.n = 0;
  }

  /** Compares every projection with a new store that has today's definitions, and receives the same writes. */
  async check(): Promise<void> {
    const oracle = createStore({ tables, events, projections: this.#projections() }) as unknown as Store;
    for (const writes of this.#writes) await transact(oracle, writes);
    for (const name of CHAIN.slice(0, this.#stored))
      expect(rowsOf(this.#store, name), name).toEqual(rowsOf(oracle, name));
    for (const [name, follower] of this.#followers) {
      await follower.waitFor(this.#store.head);
      expect(rowsOf(follower, name), `${name} in the background`).toEqual(rowsOf(oracle, name));
      follower.check({ report: true });
    }
    await oracle.close();
    const { skipped = [] } = this.#store.check({ report: true });
    expect(skipped.filter(({ reason }) => reason !== 'NotInMemory')).toEqual([]);
    expect(this.#errors.filter(({ reason }) => reason !== 'ErasureIncomplete').map(String)).toEqual([]);
  }
}

async function transact(store: Store, writes: readonly Write[]): Promise<void> {
  await store.transact((tx) => {
    for (const { kind, item, person, n } of writes) {
      if (kind === 'people') tx['people']!.put({ id: person, n });
      else tx.emit(kind, { item, person, n }, {});
    }
  });
}

function rowsOf(store: Store | ProjectedStore<Tables>, table: string): unknown {
  return (store as Store).read((db) => [...db[table]!.scan()]);
}
