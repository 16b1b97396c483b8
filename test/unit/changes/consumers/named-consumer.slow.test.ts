// Every event in every state of a named consumer. Afterwards it must get exactly the batches that it has not finished,
// or an error whose advice works.
import type { MemoirError } from 'memoir';
import { describe, expect, it } from 'vitest';

import { compactFiles, insert, offsets, taskFolder, type TaskStore } from '../../../support/stores/task-folder.js';
import { readNamed, type NamedReader } from '../../../support/stores/named-reader.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';

allowWarnings('ErasureMissed');

const { open } = taskFolder();

/** A store with 40 batches, of which 5 are in memory, and what its consumer has done. */
class Scene {
  items: NamedReader | undefined;
  /** The call of `next` that waits. */
  waiting: ReturnType<NamedReader['next']> | undefined;
  /** The last batch that the consumer has finished, and the last one that it has got. */
  finished = 0;
  got = 0;
  /** The batches without changes, which a subscription skips. */
  readonly empty = new Set<number>();

  constructor(
    public store: TaskStore,
    /** The state after batch 10. */
    readonly early: Uint8Array,
  ) {}

  static async create() {
    const store = await open();
    await insert(store, 1, 10);
    const scene = new Scene(store, await store.snapshot().toBytes());
    await scene.write(30);
    return scene;
  }

  follow(from = 1) {
    return readNamed(this.store, { name: 'mailer', from, holdLimit: { bytes: 5000 } });
  }

  async start(from: number, count: number) {
    this.items = this.follow(from);
    await this.items.take(count);
    this.got = from + count - 1;
    this.finished = Math.max(from, this.got) - 1;
  }

  async stop() {
    this.items?.stop();
    await this.expectEnded();
  }

  async expectEnded() {
    // Closing the store fails a subscription whose message is not acknowledged.
    const ended = (this.waiting ?? this.items?.next())?.catch(({ code }: MemoirError) => code);
    expect([undefined, 'StoreClosed', 'LineageChanged']).toContain(await ended);
    this.items = this.waiting = undefined;
  }

  async write(count: number) {
    await insert(this.store, this.store.head + 1, this.store.head + count);
  }

  async compact() {
    await compactFiles(this.store);
    this.empty.add(this.store.head);
  }

  /** Reads up to a new batch, with the running subscription or a new one. */
  async readOn() {
    await this.write(1);
    const first = (this.items === undefined ? this.finished : this.got) + 1;
    const read = this.waiting === undefined ? [] : [(await this.waiting)!.offset];
    const items = this.items ?? this.follow();
    while (read.at(-1) !== this.store.head) read.push(...(await items.take(1)));
    expect(read).toEqual(offsets(first, this.store.head).filter((offset) => !this.empty.has(offset)));
    items.finish();
  }
}

const stopped = async (scene: Scene) => {
  await scene.start(37, 2);
  await scene.stop();
};
const passLimit = (scene: Scene) => scene.write(100);
const overtake = async (scene: Scene) => {
  await passLimit(scene);
  await scene.compact();
};
const restore = (scene: Scene) => scene.store.restore(scene.early);
const inTurn =
  (...steps: ((scene: Scene) => Promise<unknown>)[]) =>
  async (scene: Scene) => {
    for (const step of steps) await step(scene);
  };
const busy = (scene: Scene) => scene.start(37, 2);

const states = {
  unread: (scene: Scene) => scene.start(37, 0),
  busy,
  async waiting(scene: Scene) {
    await scene.start(40, 1);
    scene.waiting = scene.items!.next();
    scene.waiting.catch(() => undefined);
    scene.finished = 40;
  },
  catchingUp: (scene: Scene) => scene.start(1, 2),
  stopped,
  busyAndReleased: inTurn(busy, passLimit),
  released: inTurn(stopped, passLimit),
  busyAndOvertaken: inTurn(busy, overtake),
  overtaken: inTurn(stopped, overtake),
  busyAndInvalid: inTurn(busy, restore),
  invalid: inTurn(stopped, restore),
};
type State = keyof typeof states;

const reopen = async (scene: Scene) => {
  await scene.store.close();
  await scene.expectEnded();
  scene.store = await open();
};

const events = {
  'nothing happens': async () => {},
  'its subscriber unsubscribes': (scene: Scene) => scene.stop(),
  'the store is closed and opened': reopen,
  'the files are compacted': inTurn(
    (scene) => scene.write(10),
    (scene) => scene.compact(),
  ),
  'a limit is passed': passLimit,
  'it is overtaken': overtake,
  'a row is erased': async (scene: Scene) => {
    await scene.store.erase({ table: 'tasks', key: 3 });
    scene.empty.add(3);
  },
  'the store is restored': restore,
  'the store is restored, closed and opened': inTurn(restore, (scene) => ((scene.waiting = undefined), reopen(scene))),
  'the store goes back in the same lineage, and grows again': async (scene: Scene) => {
    const snapshot = await scene.store.snapshot().toBytes();
    await scene.store.restore(scene.early, { lineage: scene.store.lineage });
    await scene.store.restore(snapshot, { lineage: scene.store.lineage });
  },
  'the store is restored to its present state': async ({ store }: Scene) =>
    store.restore(await store.snapshot().toBytes()),
  async 'a second subscription or a removal is tried'({ store, items }: Scene) {
    if (items === undefined) return;
    await expect(readNamed(store, { name: 'mailer' }).next()).rejects.toThrow(/is following already/);
    await expect(store.removeConsumer('mailer')).rejects.toThrow(/is following already/);
  },
};
type Event = keyof typeof events;

function expectedError(state: State, event: Event) {
  if (/invalid/i.test(state) || /^the store (is restored(,|$)|goes back)/.test(event)) return 'LineageChanged';
  // Obsolete files stay for a minute, and opening finds them again.
  if (event === 'the store is closed and opened') return undefined;
  if (/overtaken/i.test(state) || event === 'it is overtaken') return 'OffsetCompacted';
  if (event === 'the files are compacted' && /released/i.test(state)) return 'OffsetCompacted';
  if (event === 'the store is restored to its present state' && state !== 'waiting') return 'OffsetCompacted';
  return undefined;
}

async function expectRemoval({ store }: Scene) {
  await store.removeConsumer('mailer');
  expect([store.consumers(), store.holders()]).toEqual([[], []]);
  const { next } = store.snapshotThenFollow(() => undefined);
  const items = readNamed(store, { name: 'mailer', from: next });
  await insert(store, 1000, 1000);
  expect(await items.take(1)).toEqual([next.offset]);
  items.finish();
}

describe.each(Object.keys(states) as State[])('a named consumer in the state %s', (state) => {
  it.each(Object.keys(events) as Event[])('continues, or says how to start again, when %s', async (event) => {
    const scene = await Scene.create();
    await states[state](scene);
    await events[event](scene);
    const error = await scene.readOn().then(
      () => undefined,
      (thrown: MemoirError) => thrown,
    );
    const code = expectedError(state, event);
    if (code === undefined) expect(error).toBeUndefined();
    else expect(error).toMatchObject({ code, message: expect.stringContaining('removeConsumer("mailer")') });
    await expectRemoval(scene);
  });

  it('is gone after a restart once it is removed', async () => {
    const scene = await Scene.create();
    await states[state](scene);
    await scene.stop();
    await scene.store.removeConsumer('mailer');
    await reopen(scene);
    expect([scene.store.consumers(), scene.store.holders()]).toEqual([[], []]);
  });
});
