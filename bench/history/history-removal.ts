import { bytesInUse, type Measured } from '../harness/measure.js';
import { CallTimer, figuresOf } from '../harness/pauses.js';
import { insertAll, tasksStore, watched, type TaskStore } from '../scale/tasks.js';
import { changeAll, reprioritise } from './reads.js';

interface Sizes {
  readonly rows: number;
  readonly versions: number;
}

/** `keep.batches` of the store. */
const KEPT = 1000;
/** Transactions that are timed while history is removed. */
const AFTER = 10_000;

/** Measures the memory that an open view pins, and how long the removal after closing it delays transactions. */
export async function closing(sizes: Sizes): Promise<Measured> {
  const store = tasksStore({ batches: KEPT });
  let view: ReturnType<TaskStore['asOf']> | undefined;
  const hold = () => void (view = store.asOf(store.head, { label: 'benchmark' }));
  return measureRemoval(store, sizes, hold, () => {
    view!.close();
    view = undefined;
  });
}

/** Measures the same for a store that keeps everything and is then compacted. */
export async function compacting(sizes: Sizes): Promise<Measured> {
  const store = tasksStore('all');
  const nothing = () => undefined;
  return measureRemoval(store, sizes, nothing, () => store.compact(store.head + 1 - KEPT));
}

async function measureRemoval(
  store: TaskStore,
  sizes: Sizes,
  hold: () => void,
  release: () => void,
): Promise<Measured> {
  const { rows, versions } = sizes;
  const timer = new CallTimer();
  watched(store);
  insertAll(store, 0, rows);
  // The store starts with as much history as it has at the end.
  for (let i = 0; i < KEPT; i++) reprioritise(store, i % rows, 1);
  store.compact(store.head + 1 - KEPT);
  const before = bytesInUse();
  hold();
  changeAll(store, rows, versions);
  const withHistory = bytesInUse();
  const kept = store.stats().tables.tasks.past;
  const touch = (count: number) => {
    for (let i = 0; i < count; i++) timer.call(() => reprioritise(store, i % rows, 1));
  };
  touch(AFTER);
  const usual = await timer.take();
  timer.call(release);
  const releasing = await timer.take();
  timer.call(() => reprioritise(store, 0, 1));
  const first = await timer.take();
  let until = 0;
  for (let i = 0; i < AFTER; i++) {
    if (until === 0 && store.stats().tables.tasks.past <= 2 * KEPT) until = i + 1;
    timer.call(() => reprioritise(store, i % rows, 1));
  }
  const next = await timer.take();
  timer.stop();
  store.compact(store.head + 1 - KEPT);
  reprioritise(store, 0, 1);
  const after = bytesInUse();
  const { past } = store.stats().tables.tasks;
  store.check();
  return {
    figures: {
      before,
      with: withHistory,
      after,
      kept,
      until,
      left: past,
      ...figuresOf('usual', usual),
      ...figuresOf('release', releasing),
      ...figuresOf('first', first),
      ...figuresOf('next', next),
    },
  };
}
