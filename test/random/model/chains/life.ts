import { expect } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import {
  createStore,
  openStore,
  readSnapshot,
  type DurableStore,
  type MemoirError,
  type ProjectedStore,
  type Projection,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { audit, bids, events, prices, sums, tables, total, wealth } from '../../../support/projections/auctions.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import { nextTurn } from '../harness/outcome.js';
import type { Store, Tables } from '../harness/store-types.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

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
  /** True while the fold of `prices` throws. */
  #isBroken = false;
  readonly #isOnline: boolean;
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
    this.#isOnline = random.bool(0.6);
    this.#options = {
      log: writers
        ? sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'chains', writers })
        : fileLog({ dir }),
      keep: random.bool(0.5) ? 'all' : { batches: 4 },
      retain: 'all',
      rebuild: this.#isOnline ? 'online' : 'blocking',
      stateHash: true,
      onError: (error: MemoirError) => this.#errors.push(error),
    };
  }

  #projections(): Projection[] {
    const versions = this.#versions;
    const shape = { isWide: this.#isWide };
    return [
      wealth(versions.wealth),
      prices(versions.prices, { ...shape, ...(this.#isBroken && { onFold: fail }) }),
      bids(versions.bids, shape),
      audit(versions.audit),
      total,
    ];
  }

  /** A store that has `prices` also has `sums`. */
  #storedProjections(stored = this.#stored): Projection[] {
    return [...this.#projections().slice(0, stored), ...(stored < 2 ? [] : [sums({ isWide: this.#isWide })])];
  }

  /** @param meanwhile runs while the background projections start, and the online builds with them */
  async open(meanwhile?: () => Promise<void>): Promise<void> {
    const all = this.#projections();
    this.#store = (await openStore({
      tables,
      events,
      projections: this.#storedProjections(),
      ...this.#options,
    } as never)) as never;
    this.#storedMax = Math.max(this.#storedMax, this.#stored);
    await Promise.all([this.#follow(all), meanwhile?.()]);
  }

  async #follow(all: readonly Projection[]): Promise<void> {
    if (this.#stored < 2) return;
    let source: Pick<Store, 'project'> = this.#store;
    for (const projection of all.slice(this.#stored)) {
      const bytes = this.#snapshots.get(this.#snapshotName(projection.name));
      const snapshot = bytes && (await readSnapshot(bytes, { codec: avro }));
      const follower = (await source.project(projection, {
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
      await this.#commit(writes);
    }
  }

  #commit(writes: Write[]): Promise<void> {
    this.#writes.push(writes);
    return transact(this.#store, writes);
  }

  /** Changes some versions, the columns of `prices`, and which projections are stored. */
  async release(meanwhile?: () => Promise<void>): Promise<void> {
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
    await this.open(meanwhile);
    await this.write();
    await this.#waitForRebuilds();
  }

  #waitForRebuilds(): Promise<void> {
    return (this.#store as unknown as DurableStore<Tables>).waitForRebuilds();
  }

  /** Erases a person who has listed nothing, so that only the readers of the changed `prices` are folded again. */
  async releaseAndErase(): Promise<void> {
    const person = `guest${this.#writes.length}`;
    await this.#commit([{ kind: 'people', item: 'lamp', person, n: 1 }]);
    this.#versions.prices++;
    await this.release(() => this.#eraseSoon(person));
  }

  async rebuildAndErase(): Promise<void> {
    const name = CHAIN.slice(0, this.#stored)[this.random.below(this.#stored || 1)];
    if (name === undefined) return;
    const erasing = this.#eraseSoon();
    this.#versions[name]++;
    const changed = this.#projections().find((one) => one.name === name)!;
    await this.#someTurns();
    // An erasure that commits first aborts the rebuild.
    const isAborted = await this.#store.rebuild(changed).then(
      () => false,
      (error: unknown) => (expect(error).toMatchObject({ code: 'WaitAborted' }), true),
    );
    await erasing;
    if (isAborted) await this.#store.rebuild(changed);
  }

  /** Erases while the online build of `prices` keeps failing, and then corrects the fold. */
  async failAndErase(): Promise<void> {
    if (!this.#isOnline || this.#stored < 2) return;
    await this.#commit([{ kind: 'Listed', item: 'lamp', person: this.#people[0]!, n: 2 }]);
    await this.close();
    this.#versions.prices++;
    this.#isBroken = true;
    await this.open();
    await expect(this.#waitForRebuilds()).rejects.toMatchObject({ reason: 'RebuildFailed' });
    await this.write();
    await this.erase();
    await this.write();
    this.#isBroken = false;
    for (const one of this.#storedProjections().slice(1)) await this.#store.rebuild(one);
    for (const follower of this.#followers.values()) await follower.waitFor(this.#store.head);
    // The background projections have reported that they read the logged rows of `prices` meanwhile.
    const others = this.#errors
      .splice(0)
      .filter(({ reason }) => reason !== 'RebuildFailed' && reason !== 'SourceDiffers');
    this.#errors.push(...others);
  }

  async #eraseSoon(guest?: string): Promise<void> {
    await this.#someTurns();
    await this.erase(guest);
  }

  async #someTurns(): Promise<void> {
    for (let left = this.random.pick([0, 0, 1, 3, 10]); left > 0; left--) await nextTurn();
  }

  /** Rebuilds some projections concurrently, during writes. */
  async rebuild(): Promise<void> {
    const names: readonly string[] = CHAIN.slice(0, this.#stored).filter(() => this.random.bool(0.4));
    for (const name of CHAIN) if (names.includes(name)) this.#versions[name]++;
    const changed = this.#projections().filter(({ name }) => names.includes(name));
    await Promise.all([...changed.map((one) => this.#store.rebuild(one)), this.write()]);
  }

  async erase(guest?: string): Promise<void> {
    if (this.#stored < this.#storedMax) return;
    const key = guest ?? this.#people.shift()!;
    if (guest === undefined) this.#people.push(`${key}x`);
    const { searched } = await eraseAsAdvised(this.#store, { table: 'people', key });
    if (!this.#isBroken) expect(searched).toEqual([]);
    this.#writes = this.#writes.map((writes) =>
      writes.filter(({ kind, person }) => kind !== 'people' || person !== key),
    );
    for (const write of this.#writes.flat()) if (write.person === key) write.n = 0;
  }

  /** Compares every projection with a new store that has today's definitions, and receives the same writes. */
  async check(): Promise<void> {
    const oracle = createStore({ tables, events, projections: this.#storedProjections(Infinity) }) as unknown as Store;
    for (const writes of this.#writes) await transact(oracle, writes);
    for (const { name } of this.#storedProjections())
      expect(rowsOf(this.#store, name), name).toEqual(rowsOf(oracle, name));
    for (const [name, follower] of this.#followers) {
      await follower.waitFor(this.#store.head);
      expect(rowsOf(follower, name), `${name} in the background`).toEqual(rowsOf(oracle, name));
      follower.check({ report: true });
    }
    await oracle.close();
    const { skipped = [] } = this.#store.check({ report: true });
    expect(skipped.filter(({ reason }) => reason !== 'NotInMemory')).toEqual([]);
    expect(this.#errors.map(String)).toEqual([]);
  }
}

function fail(): void {
  throw new Error('this release cannot fold prices');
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
