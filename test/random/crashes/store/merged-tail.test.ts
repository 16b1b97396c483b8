// Loads the same folders with merges and without, and compares everything that a program can see.
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';

import type { MemoirError } from '../../../../src/entries/index.js';
import { LogTail } from '../../../../src/snapshots/merge/log-tail.js';
import { NetRows } from '../../../../src/snapshots/merge/net-rows.js';
import type { Store } from '../../model/harness/store-types.js';
import type { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { mergeAbove, packAllUpdates } from '../../../support/logs/small-thresholds.js';
import { randomSeed, seedCount } from '../../../support/random/random-seed.js';
import { INDEXES, MergedLife, type Fault } from '../../../support/stores/merged-life.js';

beforeEach(packAllUpdates);

const LIVES = Number(process.env['MEMOIR_LIVES'] ?? seedCount({ usual: 12, few: 6 }));
const FAULTS: readonly Fault[] = [
  'a bad row',
  'a wrong hash',
  'a flipped bit in the snapshot',
  'a flipped bit in the log',
];

/** The releases after the first. Release 1 saves no snapshot, so a rollback meets its batches after an own snapshot. */
const RELEASES = [
  [1, 0, 2],
  [2, 3, 3],
  [0, 1, 3],
];

const describeError = (error: unknown) => `${(error as MemoirError).code}: ${(error as MemoirError).message}`;

function attempt(read: () => unknown): unknown {
  try {
    return read();
  } catch (error) {
    return describeError(error);
  }
}

function rowsIn(view: ReturnType<Store['now']>) {
  return Object.entries(INDEXES).map(([name, indexes]) =>
    attempt(() => [[...view[name]!.scan()], ...indexes.map((index) => [...view[name]!.scan(index)])]),
  );
}

async function answersOf(life: MergedLife, store: Store) {
  const { head } = store;
  const present = { head, rows: rowsIn(store.now()), hash: life.stateHash && store.stateHash() };
  const heads = ['stream-0', 'stream-1', 'state-0', 'state-1'].map((name) => store.stream(name).head);
  const past = [];
  for (const share of [0.85, 0.15, 0.6, 0.62])
    past.push(await store.asOf(Math.floor(share * head)).then(rowsIn, describeError));
  const repeats = [];
  for (let offset = Math.max(1, head - 12); offset <= head; offset++) {
    const { id } = await store.batch(offset);
    if (id !== undefined) repeats.push((await store.transact(() => undefined, { id })).offset);
  }
  store.check();
  const { result: nextId } = await store.transact((tx) => tx.nextId('level'));
  return { present, heads, past, repeats, nextId, timers: store.stats().timers };
}

/** Opens a copy of a disk, and returns its answers, what it has reported, and the snapshots that it has left. */
async function outcomeOf(life: MergedLife, original: SimulatedDisk, threshold: number) {
  mergeAbove(threshold);
  const disk = original.copy();
  const errors: MemoirError[] = [];
  const store = await life.open(disk, errors).catch(describeError);
  const snapshots = disk.paths.filter((path) => path.includes('snapshot-') && !path.endsWith('.tmp'));
  const answers = typeof store === 'string' ? store : await answersOf(life, store).catch(describeError);
  if (typeof store !== 'string') await store.close();
  life.host.kill();
  return { answers, snapshots, errors: errors.map(describeError) };
}

it('a merge gives what applying the batches gives', { timeout: 60_000 + 20_000 * LIVES }, async () => {
  const load = vi.spyOn(LogTail.prototype, 'load');
  const accepts = vi.spyOn(LogTail.prototype, 'accepts');
  const add = vi.spyOn(LogTail.prototype, 'add');
  const encoded = vi.spyOn(NetRows.prototype, 'addEncoded');
  onTestFinished(() => void vi.restoreAllMocks());
  const reached = new Set<string>();

  async function compare(life: MergedLife, fault: Fault, label: string): Promise<void> {
    const disk = life.withFault(fault);
    const applied = await outcomeOf(life, disk, Infinity);
    vi.clearAllMocks();
    expect(await outcomeOf(life, disk, 2), label).toStrictEqual(applied);
    const merge = load.mock.settledResults[0]?.type;
    const failure = typeof applied.answers === 'string' ? applied.answers : undefined;
    // Without a fault, a fallback would hide a mistake of the merge.
    if (fault === 'none' && (failure !== undefined || merge === 'rejected'))
      throw new Error(`${label}: ${failure ?? 'the merge has failed'}`);
    if (merge !== undefined)
      reached.add(merge === 'rejected' ? `a fallback after ${fault}` : `a merge, stateHash: ${life.stateHash}`);
    if (accepts.mock.results.some(({ value }) => value === false)) reached.add('another schema ends a merge');
    if (add.mock.results.some(({ value }) => value === false)) reached.add('a rebuild ends a merge');
    if (encoded.mock.calls.length > 0) reached.add('encoded rows');
    if (applied.errors.some((error) => error.startsWith('Damaged'))) reached.add(`a report of ${fault}`);
  }

  for (let seed = randomSeed; seed < randomSeed + LIVES; seed++) {
    const life = new MergedLife(seed);
    for (let round = 0; round < 4; round++) {
      const label = `seed ${seed}, round ${round}; to repeat: MEMOIR_SEED=${seed} MEMOIR_LIVES=1`;
      for (const event of await life.write(round === 0 || (life.release !== 1 && life.random.bool(0.7))))
        reached.add(event);
      await compare(life, 'none', label);
      await compare(life, FAULTS[(round + (seed >> 1)) % FAULTS.length]!, `${label}, with a fault`);
      const next = RELEASES[seed % RELEASES.length]![round];
      if (next === undefined || next === life.release) continue;
      life.release = next;
      await compare(life, 'none', `${label}, with release ${next}`);
    }
  }
  if (LIVES < 6) return;
  expect([...reached]).toEqual(
    expect.arrayContaining([
      'a merge, stateHash: true',
      'a merge, stateHash: false',
      'encoded rows',
      'another schema ends a merge',
      'a rebuild ends a merge',
      'a fallback after a bad row',
      'a fallback after a wrong hash',
      'a report of a flipped bit in the snapshot',
      'an erasure',
      'a power cut that loses bytes',
    ]),
  );
});
