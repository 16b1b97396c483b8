import { expect } from 'vitest';

import { openStore, type MemoirError } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { textIn } from '../../../support/logs/backups.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { events, tables } from '../../../support/projections/auctions.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import type { Store } from '../harness/store-types.js';
import type { Reach } from './cases.js';
import { PastCheck } from './checks.js';
import { applyWrites, Model, stateOf, type Write } from './model.js';
import {
  CHAIN,
  drawPast,
  firstRelease,
  HEIRLOOM,
  nextRelease,
  PASTS,
  projectionsOf,
  type Past,
  type Release,
} from './releases.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const EXPECTED_WARNINGS: readonly unknown[] = ['ProjectionNotRetained'];

/** A log that goes through releases, rollbacks and erasures. */
export class Life {
  /** What has happened, for the report of a failure. */
  readonly trace: string[] = [];
  readonly #random: TestRandom;
  readonly #dir: string;
  readonly #reach: Reach;
  readonly #model = new Model();
  readonly #options: object;
  readonly #rebuild: string;
  /** In the order of their deploys. */
  readonly #releases: Release[] = [];
  readonly #people = ['person-a', 'person-b', 'person-c'];
  readonly #errors: MemoirError[] = [];
  /** The writer, and at times a read-only store. */
  readonly #processes: { readonly store: Store; readonly past: Past }[] = [];

  /** A read-only store of the previous release that has kept running, and serves again after a rollback. */
  #survivor: { readonly store: Store; readonly past: Past; readonly release: Release } | undefined;

  constructor(random: TestRandom, dir: string, reach: Reach) {
    const medium = new BlockMedium();
    const writers = random.pick([undefined, undefined, 'one', 'many'] as const);
    const keep = random.bool(0.3) ? 'all' : { batches: 3 };
    this.#random = random;
    this.#dir = dir;
    this.#reach = reach;
    this.#rebuild = random.pick(['blocking', 'online']);
    this.#options = {
      tables,
      events,
      keep,
      log: writers
        ? sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'pasts', writers })
        : fileLog({ dir, host: { disk: fastDisk } }),
      stateHash: random.pick([true, false]),
      onError: (error: MemoirError) => this.#errors.push(error),
    };
    this.trace.push(JSON.stringify({ writers, keep, rebuild: this.#rebuild }));
  }

  get #release(): Release {
    return this.#releases.at(-1)!;
  }

  get #store(): Store {
    return this.#processes[0]!.store;
  }

  async start(): Promise<void> {
    await this.#deploy(firstRelease(this.#random));
    await this.write();
  }

  async write(): Promise<void> {
    const random = this.#random;
    const draw = (): Write => ({
      kind: random.pick(['people', 'Listed', 'Listed', 'Bid'] as const),
      item: random.pick(['lamp', 'vase']),
      person: random.pick(this.#people),
      n: 1 + random.below(5),
    });
    for (let left = 1 + random.below(4); left > 0; left--)
      await this.#commit(Array.from({ length: 1 + random.below(3) }, draw));
    if (random.bool(0.3)) this.trace.push(`${await this.#store.saveSnapshot()}: snapshot`);
  }

  async release(): Promise<void> {
    const last = this.#release;
    const next = nextRelease(this.#random, last, this.#releases.length + 1);
    await this.#deploy(next);
    this.#reach('a new projection', next.deployed > last.deployed);
    if (last.deployed < 2) return;
    const isChanged = next.versions.prices !== last.versions.prices;
    this.#reach('a changed fold', isChanged);
    this.#reach(
      'a changed fold with an unchanged reader',
      isChanged && last.deployed > 2 && next.versions.bids === last.versions.bids,
    );
    if (last.seller === 'absent' && next.seller !== 'absent') this.#reach(`a new ${next.seller} field`);
    this.#reach('a changed shape with the same version', !isChanged && next.hasUnusedField !== last.hasUnusedField);
    this.#reach('adopting the recomputed past', last.past === 'recorded' && next.past !== 'recorded');
  }

  /** Deploys the release that ran before this one. A second rollback thus returns to the newer release. */
  async rollBack(): Promise<void> {
    const last = this.#release;
    const earlier = this.#releases.at(-2);
    if (earlier === undefined) return this.release();
    await this.#deploy(earlier);
    this.#reach('a rollback');
    this.#reach('a rollback that removes a projection', earlier.deployed < last.deployed);
    this.#reach(
      'a rollback that removes an optional field',
      earlier.deployed > 1 && last.seller === 'optional' && earlier.seller === 'absent',
    );
  }

  async erase(): Promise<void> {
    await this.#deployAtLeast(1);
    const person = this.#random.pick(this.#people);
    const hasRow = this.#store.read((db) => db['people']!.has(person));
    const { searched } = await this.#erase(person, !hasRow || this.#random.bool(0.5));
    expect(searched).toEqual([]);
  }

  /** Must be the last step, because the oracle cannot fold the erased transaction. */
  async eraseBySearch(): Promise<void> {
    await this.#deployAtLeast(2);
    await this.#commit([{ kind: 'people', item: '', person: 'person-heir', n: 3 }]);
    const offset = await this.#commit([{ kind: 'Listed', item: HEIRLOOM, person: 'person-heir', n: 3 }]);
    this.#model.transactions.delete(offset);
    expect((await this.#erase('person-heir', true)).searched).toContain('prices');
  }

  /** Must be the last step, because no later release could build its projections. */
  async deleteHistory(): Promise<void> {
    for (const { store } of this.#processes.splice(1)) await store.close();
    for (let snapshots = 0; snapshots < 2; snapshots++) {
      await this.write();
      await this.#store.saveSnapshot();
    }
    this.#store.compact(Math.ceil(this.#store.head / 2));
    this.trace.push(`retained from ${this.#store.retainedFrom}`);
  }

  async check(): Promise<void> {
    const parts = { release: this.#release, model: this.#model, random: this.#random, reach: this.#reach };
    for (const { store, past } of this.#processes) {
      await store.waitFor(this.#store.head);
      this.trace.push(`check of the ${store === this.#store ? 'writer' : 'reader'}: ${past}`);
      await new PastCheck({ ...parts, store: store as never, past }).run();
      this.trace.pop();
    }
    expect(this.#errors.filter(({ reason }) => !EXPECTED_WARNINGS.includes(reason)).map(String)).toEqual([]);
  }

  async close(): Promise<void> {
    await this.#survivor?.store.close();
    this.#survivor = undefined;
    for (const { store } of this.#processes.splice(0).reverse()) await store.close();
  }

  /** Call after `close`. */
  checkFiles(): void {
    const text = textIn(this.#dir);
    expect(this.#model.erased.filter((person) => text.includes(person))).toEqual([]);
  }

  async #deploy(release: Release): Promise<void> {
    const returning = this.#survivor?.release === release ? this.#survivor : undefined;
    if (returning !== undefined) this.#survivor = undefined;
    const [reader] = this.#processes.splice(1);
    await this.close();
    this.#survivor = reader && { ...reader, release: this.#release };
    this.#releases.push(release);
    this.trace.push(`deploy ${JSON.stringify(release)}`);
    await this.#open(release.past, { rebuild: this.#rebuild });
    await this.#store.waitForRebuilds();
    this.#model.releasedAt = this.#store.head;
    this.#record();
    if (this.#store.head === 0 || this.#random.bool(0.8)) await this.write();
    if (this.#random.bool(0.5)) await this.#open(drawPast(this.#random), { readOnly: true });
    if (returning === undefined) return;
    for (const { store } of this.#processes.splice(1, 1, returning)) await store.close();
    this.#reach('a reader that has run through a release and its rollback');
  }

  /** Also deploys every projection that the log has had, since a release cannot erase without them. */
  async #deployAtLeast(count: number): Promise<void> {
    const deployed = Math.max(count, ...this.#releases.map((one) => one.deployed));
    if (deployed > this.#release.deployed) await this.#deploy({ ...this.#release, deployed });
  }

  async #open(past: Past, more: object): Promise<void> {
    const projections = projectionsOf(this.#release).slice(0, this.#release.deployed);
    const store = await openStore({ ...this.#options, retain: 'all', ...PASTS[past], projections, ...more } as never);
    this.#processes.push({ store: store as never, past });
  }

  async #commit(writes: readonly Write[]): Promise<number> {
    const { offset, appended } = await this.#store.transact((tx) => applyWrites(tx, writes));
    if (appended === false) return offset;
    this.trace.push(`${offset}: ${writes.map((write) => Object.values(write).join(' ')).join(', ')}`);
    this.#model.transactions.set(offset, writes);
    this.#record();
    return offset;
  }

  #record(): void {
    const { recorded } = this.#model;
    const state = this.#store.read((db) => stateOf(db, CHAIN.slice(0, this.#release.deployed)));
    if (!recorded.has(this.#store.head)) recorded.set(this.#store.head, state);
  }

  async #erase(key: string, isWhole: boolean) {
    const options = isWhole ? {} : { fields: { n: 0 } };
    this.trace.push(`${this.#store.head + 1}: erase ${isWhole ? 'all' : 'n'} of ${key}`);
    const preview = await eraseAsAdvised(this.#store, { table: 'people', key }, { ...options, dryRun: true });
    const receipt = await eraseAsAdvised(this.#store, { table: 'people', key }, options);
    const { lostHistory, offset } = receipt;
    this.trace.push(`lost ${JSON.stringify(lostHistory)}`);
    expect(lostHistory).toEqual(preview.lostHistory);
    this.#model.receipts.push(receipt);
    this.#model.erase(key, isWhole);
    this.#record();
    if (isWhole && this.#people.includes(key)) this.#people[this.#people.indexOf(key)] = `person-${offset}-new`;
    const lost = lostHistory.find(({ projection }) => projection === 'prices');
    if (lost === undefined) return receipt;
    const { prices } = this.#release.versions;
    this.#reach(isWhole ? 'an erasure of a row' : 'an erasure of a field');
    this.#reach('an erasure that a reader follows', this.#processes.length > 1);
    this.#reach(
      'an erasure after a changed fold',
      this.#releases.some(({ deployed, versions }) => deployed > 1 && versions.prices !== prices),
    );
    this.#reach('a state that is readable between lost ones and their erasure', lost.states[0]!.to < offset - 1);
    return receipt;
  }
}
