// Random releases of one projection: other constants, versions and event types, rollbacks, deleted history and
// erasures. Its level must be what the running release computes from the whole history, or be refused. It may be
// refused only if the stored rows can be of another fold, or if the release lacks an event type that the log has.
import * as t from 'io-ts';
import { openStore, table, type DurableStore, type MemoirError } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it, vi } from 'vitest';

import { CodeRecord } from '../../../../src/features/scrub/code-record.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { levelIn, stockOf, type StockRelease } from '../../../support/projections/stock.js';
import { seedCount } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';

const { MEMOIR_SEED = '1', MEMOIR_SEEDS = seedCount({ usual: 60, few: 20 }) } = process.env;
const SEEDS = Array.from({ length: Number(MEMOIR_SEEDS) }, (_, i) => Number(MEMOIR_SEED) + i);
const users = table(t.strict({ id: t.string }), { primaryKey: 'id' });

type Store = DurableStore<{ users: typeof users }>;
type Release = Required<Pick<StockRelease, 'factor' | 'restocks' | 'version' | 'isPipeline'>>;

class Life {
  readonly trace: string[] = [];
  readonly #random: TestRandom;
  readonly #log = fileLog({ dir: testFolder(), fsync: 'never', segmentBytes: 2 ** 12 });
  readonly #releases: Release[];
  /** The sum of all quantities. */
  #quantity = 0;
  #hasRestocks = false;
  /** The factors of the folds whose results the stored rows may contain. */
  #factors = new Set<number>();
  #hasWholeLog = true;
  #running: Release | undefined;

  constructor(random: TestRandom) {
    this.#random = random;
    this.#releases = [{ factor: 1, restocks: false, version: 1, isPipeline: random.bool(0.5) }];
  }

  /** Restarts, rolls back, or deploys a new release. Without the first batches, a new version could not open. */
  next(): Release {
    const random = this.#random;
    const newest = this.#releases.at(-1)!;
    const move = random.pick(['restart', 'rollback', 'rollback', 'constant', 'event type', 'version']);
    if (this.trace.length === 0 || move === 'restart') return this.#running ?? newest;
    if (move === 'rollback')
      return random.pick(this.#releases.filter((one) => this.#hasWholeLog || one.version === this.#running!.version));
    const base = { ...newest, version: this.#hasWholeLog ? newest.version : this.#running!.version };
    if (move === 'constant') this.#releases.push({ ...base, factor: random.between(1, 3) });
    if (move === 'event type') this.#releases.push({ ...base, restocks: true });
    if (move === 'version') this.#releases.push({ ...base, version: base.version + Number(this.#hasWholeLog) });
    return this.#releases.at(-1)!;
  }

  async run(release: Release): Promise<void> {
    const random = this.#random;
    this.#running = release;
    this.trace.push(JSON.stringify(release));
    const onError = (error: unknown) => this.trace.push(`  ${(error as MemoirError).reason}`);
    await using store = await openStore({ ...stockOf(release), tables: { users }, log: this.#log, onError });
    const lacksEvents = this.#hasRestocks && !release.restocks;
    if (this.#hasWholeLog && !lacksEvents) this.#factors = new Set([release.factor]);
    const check = () => {
      const level = levelIn(store);
      const isOwn = this.#factors.values().every((factor) => factor === release.factor);
      this.trace.push(`  ${level}`);
      if (typeof level === 'string') expect(isOwn && !lacksEvents, 'a correct release is refused').toBe(false);
      else expect(level).toBe(release.factor * this.#quantity);
      return typeof level === 'number';
    };
    const mayRefuseInput = !check() && !this.#hasWholeLog;
    for (let left = random.between(0, 3); left > 0; left--) {
      const type = release.restocks && random.bool(0.4) ? 'Restocked' : 'Received';
      const [written] = await Promise.allSettled([store.transact((tx) => tx.emit(type, { sku: 'a', qty: 1 }))]);
      if (written.status === 'rejected') {
        expect([mayRefuseInput, written.reason]).toMatchObject([true, { reason: 'FoldChanged' }]);
        continue;
      }
      this.#quantity++;
      this.#hasRestocks ||= type === 'Restocked';
      this.#factors.add(release.factor);
    }
    if (!check() || lacksEvents) return;
    if (random.bool(0.15)) await this.#erase(store as never);
    if (random.bool(0.15)) await this.#deleteHistory(store as never);
    // A change shows only in inputs that the log has since then.
    await store.transact((tx) => tx.emit('Received', { sku: 'a', qty: 1 }));
    this.#quantity++;
    this.#factors.add(release.factor);
    check();
  }

  async #erase(store: Store): Promise<void> {
    this.trace.push('  erase');
    await store.transact((tx) => tx.users.put({ id: 'ada@example.org' }));
    const erase = (options = {}) => store.erase({ table: 'users', key: 'ada@example.org' }, options);
    await erase().catch(({ places }: MemoirError) => erase({ keep: places!.map(({ place }) => place) }));
  }

  async #deleteHistory(store: Store): Promise<void> {
    this.trace.push('  delete history');
    for (const id of ['1', '2', '3']) {
      await store.transact((tx) => tx.users.put({ id: id.repeat(5000) }));
      store.compact(store.head);
      await store.saveSnapshot();
    }
    this.#hasWholeLog = false;
  }
}

it.each(SEEDS)('a projection is right or refused through releases and rollbacks, with seed %i', async (seed) => {
  const random = new TestRandom(seed);
  const life = new Life(random);
  using _ = vi.spyOn(CodeRecord.prototype, 'isLogShort', 'get').mockReturnValue(random.bool(0.5));
  try {
    for (let left = 10; left > 0; left--) await life.run(life.next());
  } catch (cause) {
    throw new Error(`failed after:\n${life.trace.join('\n')}`, { cause });
  }
});
