import { setImmediate } from 'node:timers/promises';

import { from, take, type Observable } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';

import { projection, readAt, timeline } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { HISTOGRAMS, internalsOf } from '../../../../../src/store/facade.js';
import { eventually } from '../../../../support/async/eventually.js';
import { fakeNode, tables } from '../../../../support/state-machines/replaced-machines.js';

const copyOfNotes = projection({
  name: 'copyOfNotes',
  sources: { notes: tables.notes },
  tables: { seen: tables.notes },
  on: { changes: { notes: (tx, { after }) => void tx.seen.put(after!) } },
});

interface Item {
  readonly offset: number;
  readonly marker?: string | undefined;
}

const shown = ({ offset, marker }: Item): unknown => (marker === undefined ? offset : `${marker} ${offset}`);

/** The items, then `complete` or the code of the error. */
function record<A>(items: Observable<A>, show: (item: A) => unknown = (item) => shown(item as Item)): unknown[] {
  const seen: unknown[] = [];
  items.subscribe({
    next: (item) => seen.push(show(item)),
    error: (error: { code: string }) => seen.push(error.code),
    complete: () => seen.push('complete'),
  });
  return seen;
}

function acked(message: Item & { ack(): void }): unknown {
  message.ack();
  return shown(message);
}

const becomes = (seen: unknown, expected: unknown): Promise<void> => eventually(() => expect(seen).toEqual(expected));

type Node = ReturnType<typeof fakeNode>;

const FORMS: Readonly<Record<string, (node: Node, options: object) => unknown[]>> = {
  changes: ({ store }, options) => record(store.changes(options)),
  follow: ({ store }, options) => record(from(store.follow(options))),
  subscription: ({ store }, options) => record(store.changes({ ...options, initial: false }), acked),
  consume({ store }, options) {
    const seen: unknown[] = [];
    store.consume(async (item) => seen.push(shown(await Promise.resolve(item))), {
      ...options,
      policy: { buffer: 10 },
    });
    return seen;
  },
};

describe.each(Object.entries(FORMS))('%s of the store of a node', (form, subscribe) => {
  const failure = (node: Node, seen: readonly unknown[]): unknown =>
    form === 'consume' ? (node.errors.at(-1) as { code?: string } | undefined)?.code : seen.at(-1);

  it('continues across activations, after the batches that its filter skipped', async () => {
    const node = fakeNode();
    const seen = subscribe(node, { from: 1, tables: ['notes'] });
    node.run('note', 'a');
    node.run('task', 'a', 'b', 'c');
    await node.activate();
    node.run('note', 'b');
    await becomes(seen, [1, 5]);
    await node.activate();
    node.run('note', 'c');
    await becomes(seen, [1, 5, 6]);
    expect(node.errors).toEqual([]);
  });

  it('says only once that it has caught up', async () => {
    const node = fakeNode();
    const seen = subscribe(node, { markers: true, tables: ['notes'] });
    await becomes(seen, ['caughtUp 0']);
    node.run('note', 'a');
    await node.activate();
    node.run('note', 'b');
    await becomes(seen, ['caughtUp 0', 1, 2]);
  });

  it("gets all batches if it began before the empty node adopted the cluster's lineage", async () => {
    const node = fakeNode();
    const { next } = node.store.snapshotThenFollow(() => 0);
    const early = subscribe(node, {});
    node.install(node.machine({ lineage: 'cluster' }));
    node.run('task', 'a', 'b');
    await becomes(
      [early, subscribe(node, { from: next })],
      [
        [1, 2],
        [1, 2],
      ],
    );
  });

  it('waits if it starts while the state machine is being replaced', async () => {
    const node = fakeNode();
    node.run('task', 'a');
    const next = await node.converted();
    node.retire();
    const seen = subscribe(node, {});
    node.install(next);
    node.run('task', 'b');
    await becomes(seen, [2]);
  });

  it.each([
    [true, 'OffsetCompacted'],
    [false, 'LineageChanged'],
  ])('fails if a snapshot skips batches (same lineage: %s)', async (isSame, code) => {
    const node = fakeNode();
    const seen = subscribe(node, {});
    node.run('task', 'x');
    await node.installAhead(isSame);
    await eventually(() => expect(failure(node, seen)).toBe(code));
  });
});

describe('a stream of the store of a node, with markers', () => {
  it.each(['changes', 'follow', 'consume'])('%s gets a reset if a snapshot skips batches', async (form) => {
    const node = fakeNode();
    const seen = FORMS[form]!(node, { markers: true });
    await becomes(seen, ['caughtUp 0']);
    node.run('task', 'x');
    await node.installAhead(false);
    await becomes(seen, ['caughtUp 0', 1, 'reset 3']);
    node.run('task', 'a');
    await becomes(seen, ['caughtUp 0', 1, 'reset 3', 4]);
  });
});

describe('the store of a node', () => {
  it('reads from the current state machine after an activation', async () => {
    const node = fakeNode();
    const durations: number[] = [];
    internalsOf(node.store)[HISTOGRAMS]!().durations!.listeners.add((seconds) => durations.push(seconds));
    node.run('task', 'a');
    await node.activate();
    durations.length = 0;
    node.run('task', 'b', 'c');
    expect([node.store.head, node.store.now().tasks.count(), durations.length > 0]).toEqual([3, 3, true]);
    expect(await readAt(node.store, 2, (db) => db.tasks.count())).toBe(2);
  });

  it('refuses invalid options at once', () => {
    const { store } = fakeNode();
    const options = { tables: ['none'], policy: 'drop' } as never;
    for (const call of [
      () => store.changes(options),
      () => store.follow(options),
      () => store.consume(() => 0, options),
      () => store.live(options),
    ])
      expect(call).toThrow(expect.objectContaining({ code: 'OptionInvalid' }));
  });

  it('emits a live result only if it has changed', async () => {
    const node = fakeNode();
    const count = record(
      node.store.live((db) => db.tasks.count(), { stamped: true }),
      ({ value }) => value,
    );
    const query = record(node.store.live(queryOn(tables)('notes')), (rows) => rows.length);
    node.run('task', 'x');
    await node.activate();
    node.run('note', 'a');
    await node.installAhead(true);
    expect([count, query]).toEqual([
      [0, 1, 3],
      [0, 1, 0],
    ]);
  });

  it('lets a follower that is behind read the rest of the old machine', async () => {
    const node = fakeNode();
    const follower = node.store.follow();
    node.run('task', 'a', 'b', 'c');
    await node.activate();
    node.run('task', 'd');
    await becomes(record(from(follower).pipe(take(4))), [1, 2, 3, 4, 'complete']);
  });

  it('reloads only the tables that an activation changed, once the subscriber has acknowledged all', async () => {
    const node = fakeNode();
    node.run('task', 'a');
    const messages: {
      tables?: readonly string[] | undefined;
      position: string;
      previous: string | undefined;
      ack(): void;
    }[] = [];
    const seen = record(node.store.changes({ initial: true }), (message) => {
      messages.push(message);
      return message.offset === 2 && message.load === undefined ? 'held' : acked(message);
    });
    await becomes(seen, ['reset 1', 1, 'loaded 1']);
    node.run('task', 'b');
    await node.activate();
    await setImmediate();
    expect(seen.slice(3)).toEqual(['held']);
    messages[3]!.ack();
    await becomes(seen, ['reset 1', 1, 'loaded 1', 'held', 'reset 2', 2, 'loaded 2']);
    expect(messages[4]).toMatchObject({ tables: ['tasks'], previous: messages[3]!.position });
    expect(node.errors).toEqual([]);
  });

  it('continues a subscriber that keeps its position, without asking for it again', async () => {
    const node = fakeNode();
    const after = vi.fn(() => undefined);
    const seen = record(node.store.changes({ after, from: 'now', tables: ['notes'] }), acked);
    await becomes(seen, ['progress 0']);
    node.run('task', 'a', 'b', 'c');
    await node.activate();
    node.run('note', 'a');
    await eventually(() => expect(seen.at(-1)).toBe(4));
    expect(after).toHaveBeenCalledOnce();
  });

  it('keeps `waitFor` pending across activations, but rejects it if the lineage changes', async () => {
    const node = fakeNode();
    const [second, tenth] = [node.store.waitFor(2), node.store.waitFor(10)];
    node.install(node.machine({ lineage: 'cluster' }));
    node.run('task', 'a');
    await node.activate();
    node.run('task', 'b');
    await second;
    const failed = expect(tenth).rejects.toMatchObject({ code: 'LineageChanged' });
    await node.installAhead(false);
    await failed;
  });

  it('lets callers cancel waits while the state machine is being replaced', async () => {
    const node = fakeNode();
    const follower = node.store.follow();
    const step = follower.next();
    node.retire();
    await expect(node.store.waitFor(1, { signal: AbortSignal.timeout(1) })).rejects.toMatchObject({
      code: 'WaitAborted',
    });
    await follower.return!();
    expect((await step).done).toBe(true);
  });

  it('builds a projection again, whose live queries go on', async () => {
    const node = fakeNode();
    const projected = await node.store.project(copyOfNotes);
    const seen = record(
      projected.live((db) => db.seen.count()),
      (count) => count,
    );
    node.run('note', 'a');
    await projected.waitFor(1);
    await node.activate();
    node.run('note', 'b');
    await projected.waitFor(2);
    node.close();
    await becomes(seen, [0, 1, 2, 'complete']);
    expect([node.errors, projected.failure]).toEqual([[], undefined]);
  });

  it('reports a projection whose source table the next release defines differently', async () => {
    const node = fakeNode();
    const sources = { tasks: tables.tasks };
    const on = { changes: { tasks: () => undefined } };
    const projected = await node.store.project(
      projection({ name: 'old', sources, tables: { seen: tables.notes }, on }),
    );
    const seen = record(projected.changes());
    await node.activate();
    await becomes(seen, ['DefinitionInvalid']);
    expect(node.errors).toEqual([projected.failure]);
  });

  it('fails a timeline that waits for batches', async () => {
    const node = fakeNode();
    node.run('task', 'a');
    const seen = record(
      timeline(node.store, (db) => db.tasks.count(), { from: 1 }),
      ({ value }) => value,
    );
    await becomes(seen, [1]);
    await node.activate();
    await becomes(seen, [1, 'StoreClosed']);
  });

  it('ends everything when the node closes', async () => {
    const node = fakeNode();
    const all = ['changes', 'follow', 'subscription'].map((form) => FORMS[form]!(node, {}));
    const consumer = node.store.consume(() => 0, { policy: 'drop' });
    const wait = node.store.waitFor(5);
    node.run('task', 'a');
    node.close();
    await expect(wait).rejects.toMatchObject({ code: 'StoreClosed' });
    await becomes(all, [
      [1, 'complete'],
      [1, 'complete'],
      [1, 'complete'],
    ]);
    expect([consumer.closed, node.errors]).toEqual([true, []]);
    expect(() => node.store.changes()).toThrow(expect.objectContaining({ code: 'StoreClosed' }));
  });
});
