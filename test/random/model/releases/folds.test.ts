// Random releases of one projection: other constants, versions and event types, rollbacks, deleted history, erasures
// and code versions. Its level must be what the running release computes from the oldest state that it can start from.
// A release may be refused only if that needs a build which it does not allow, or an event type that it lacks.
import * as t from 'io-ts';
import { openStore, planRelease, table, type DurableStore, type MemoirError } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { levelIn, stockOf, type StockRelease } from '../../../support/projections/stock.js';
import { seedCount } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { platform } from '../../../../src/platform/platform.js';
import { SHORT_LOG_MAX } from '../../../../src/projections/checks/code-version.js';
import { padLog } from '../../../support/projections/revenue.js';

const { MEMOIR_SEED = '1', MEMOIR_SEEDS = seedCount({ usual: 60, few: 20 }) } = process.env;
const SEEDS = Array.from({ length: Number(MEMOIR_SEEDS) }, (_, i) => Number(MEMOIR_SEED) + i);
const users = table(t.strict({ id: t.string }), { primaryKey: 'id' });

type Store = DurableStore<{ users: typeof users }>;
type Release = Required<Pick<StockRelease, 'factor' | 'restocks' | 'version' | 'isPipeline' | 'from'>>;

/** The rare cases that the seeds have reached. */
const reached = new Set<string>();

class Life {
  readonly trace: string[] = [];
  readonly #random: TestRandom;
  readonly #log = fileLog({ dir: testFolder(), fsync: 'never', segmentBytes: 2 ** 14 });
  readonly #releases: Release[];
  /** Only a long log records code versions. */
  readonly #isLong: boolean;
  #hasWholeLog = true;
  /** The level in the oldest state from which a release can fold. */
  #base = 0;
  /** The sum of the quantities since then, and whether any was restocked. */
  #quantity = 0;
  #hasRestocks = false;
  /** The stored level and version. The level is undefined once a release that could not read it has written. */
  #stored: { level: number | undefined; version: number } = { level: 0, version: 1 };
  #running: Release | undefined;

  constructor(random: TestRandom) {
    this.#random = random;
    this.#isLong = random.bool(0.3);
    this.#releases = [{ factor: 1, restocks: false, version: 1, isPipeline: random.bool(0.5), from: 'log' }];
  }

  /** Restarts, rolls back, or deploys a new release. */
  next(): Release {
    const random = this.#random;
    const newest = this.#releases.at(-1)!;
    const move = random.pick(['restart', 'rollback', 'rollback', 'constant', 'event type', 'version', 'start']);
    if (this.trace.length === 0 || move === 'restart') return this.#running ?? newest;
    if (move === 'rollback') return random.pick(this.#releases);
    if (move === 'constant') this.#releases.push({ ...newest, factor: random.between(1, 3) });
    if (move === 'event type') this.#releases.push({ ...newest, restocks: true });
    if (move === 'version') this.#releases.push({ ...newest, version: newest.version + 1 });
    if (move === 'start') this.#releases.push({ ...newest, from: random.pick(['log', 'retained', 'retained']) });
    return this.#releases.at(-1)!;
  }

  async run(release: Release): Promise<void> {
    const random = this.#random;
    const lacksEvents = this.#hasRestocks && !release.restocks;
    const expected = () => this.#base + release.factor * this.#quantity;
    const needsBuild = this.#stored.level !== expected() || this.#stored.version !== release.version;
    const mayBeRefused = needsBuild && (lacksEvents || (!this.#hasWholeLog && release.from === 'log'));
    await using store = await this.#open(release, mayBeRefused);
    if (store === undefined) return void reached.add('a refused opening');
    this.#running = release;
    if (needsBuild && !this.#hasWholeLog && !lacksEvents) reached.add('a build from a snapshot');
    const check = (): boolean => {
      const level = levelIn(store);
      this.trace.push(`  ${level}`);
      if (typeof level === 'number') expect(level).toBe(expected());
      else expect(lacksEvents && mayBeRefused, 'a correct release is refused').toBe(true);
      this.#stored =
        typeof level === 'number' ? { level, version: release.version } : { ...this.#stored, level: undefined };
      return typeof level === 'number';
    };
    const emit = async (type: 'Received' | 'Restocked'): Promise<void> => {
      await store.transact((tx) => tx.emit(type, { sku: 'a', qty: 1 }));
      this.#quantity++;
      this.#hasRestocks ||= type === 'Restocked';
    };
    if (this.#isLong) await padLog(store, SHORT_LOG_MAX + 1);
    check();
    for (let left = random.between(0, 3); left > 0; left--)
      await emit(release.restocks && random.bool(0.4) ? 'Restocked' : 'Received');
    if (!check() || lacksEvents) return;
    const erases = random.bool(0.15);
    const deletes = random.bool(0.2);
    if (erases) await this.#erase(store as never);
    if (deletes) await this.#deleteHistory(store as never);
    if (deletes) this.#startAt(expected());
    // A release that lacks an event type sees a change only in the other inputs.
    await emit('Received');
    check();
  }

  /** Returns undefined if the release is refused. The plan must agree with the opening. */
  async #open(release: Release, mayBeRefused: boolean) {
    const random = this.#random;
    const codeVersion = random.bool(0.8) ? JSON.stringify(release) : undefined;
    const rebuild = random.pick(['blocking', 'blocking', 'online'] as const);
    this.trace.push(`${JSON.stringify(release)} ${rebuild}${codeVersion === undefined ? '' : ', named'}`);
    const onError = (error: unknown) => this.trace.push(`  ${(error as MemoirError).reason}`);
    const options = { ...stockOf(release), tables: { users }, log: this.#log, onError, codeVersion, rebuild };
    const plan = this.#running === undefined ? undefined : await planRelease(options);
    const store = await openStore(options).catch((error: unknown) => {
      if (!mayBeRefused) throw error;
      expect(error).toMatchObject({ projection: 'levels', message: expect.stringContaining('`keepRows: true`') });
      return undefined;
    });
    expect((plan?.problems.length ?? 0) > 0, 'the plan has problems').toBe(store === undefined);
    // Rows that only a newer release can build stay unreadable.
    await Promise.race([
      store?.waitForRebuilds().catch(() => undefined),
      mayBeRefused ? platform.wait(200) : new Promise(() => {}),
    ]);
    return store;
  }

  #startAt(level: number): void {
    this.#base = level;
    this.#quantity = 0;
    this.#hasRestocks = false;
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
      await store.transact((tx) => tx.users.put({ id: id.repeat(20_000) }));
      store.compact(store.head);
      await store.saveSnapshot();
    }
    this.#hasWholeLog = false;
  }
}

it.each(SEEDS)('a projection is right or refused through releases and rollbacks, with seed %i', async (seed) => {
  const life = new Life(new TestRandom(seed));
  try {
    for (let left = 10; left > 0; left--) await life.run(life.next());
  } catch (cause) {
    throw new Error(`failed after:\n${life.trace.join('\n')}`, { cause });
  }
});

it.runIf(SEEDS.length >= 20)('the seeds reach the rare cases', () => {
  expect(reached).toEqual(new Set(['a refused opening', 'a build from a snapshot']));
});
