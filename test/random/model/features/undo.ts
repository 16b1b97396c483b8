import { undoStacks, type NoEvents, type UndoStacks } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { anyOf, expectTrue, matches } from '../harness/match.js';
import { difference, type Draft, type Model } from '../harness/model.js';
import { Refusal, type Outcome } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Committed, Row, Store, Tables } from '../harness/store-types.js';
import { ACTORS } from './rows.js';

/** Gives the rows that the body of a batch has changed their old values. Rows that expired before it stay deleted. */
function revert(draft: Draft, offset: number): void {
  const { model } = draft;
  const { found, state, written } = model.entries[offset]!;
  // A row that the body has written as it was before its expiry is not among the changes of the batch.
  const previous = model.stateAt(offset - 1);
  const changes = difference(found, state).filter(({ table, key, after }) => !matches(previous[table]?.[key], after));
  const hasChanged = (table: string, key: string): boolean => !matches(draft.state[table]?.[key], state[table]?.[key]);
  const expired = changes.filter(({ table, key }) => hasChanged(table, key) && hasExpired(draft, offset, table, key));
  if (changes.some((one) => hasChanged(one.table, one.key) && !expired.includes(one))) throw new Refusal('Conflict');
  // The batch may also count a row as its own that it has written without changing it.
  const names = written.map((name) => name.split('/') as [string, string]);
  const isOwn = (table: string, key: string): boolean => changes.some((one) => one.table === table && one.key === key);
  if (names.some(([table, key]) => !isOwn(table, key) && hasChanged(table, key))) draft.mayFailWith.push('Conflict');
  // A stuck row cannot come back: it expires, and what has blocked its deletion then refuses the undo.
  const { at } = model.entries[offset]!;
  if (changes.some(({ table, before }) => table === 'locks' && Number(before?.['until']) <= at))
    draft.mayFailWith.push('UniqueViolation');

  for (const { table, key, before } of changes) draft.set(table, key, before);
  draft.expire();
  for (const { table, key } of expired)
    for (const { field, to } of model.links.filter((link) => link.table === table && link.onDelete === 'cascade')) {
      const parent = draft.state[table]?.[key]?.[field];
      if (typeof parent === 'string' && draft.state[to]?.[parent] === undefined) draft.remove(table, key);
    }
}

/** Gives the timers that a batch has changed their old values, unless it has fired one. */
function revertTimers(draft: Draft, offset: number): void {
  const { timers: after, meta } = draft.model.entries[offset]!;
  if (meta?.['timer'] !== undefined) return;
  const { timers: before } = draft.model.entries[offset - 1]!;
  for (const key of Object.keys({ ...before, ...after })) {
    if (before[key]?.order === after[key]?.order) continue;
    const present = draft.timers[key];
    if (present?.order !== after[key]?.order || present?.isParked !== after[key]?.isParked)
      throw new Refusal('Conflict');
    draft.setTimer(key, before[key]);
  }
}

/** True if a row is missing, and would have expired by now, or has expired since an offset, alone or with another. */
function hasExpired({ model, found, at }: Draft, since: number, table: string, key: string): boolean {
  const until = model.stateAt(since)[table]?.[key]?.['until'] ?? Infinity;
  if (model.expiring.has(table) && found[table]?.[key] === undefined && Number(until) <= at) return true;
  const states = [...model.entries.slice(since).flatMap((entry) => [entry.found, entry.state]), found];
  const lastSeen = states.findLastIndex((state) => state[table]?.[key] !== undefined);
  return lastSeen % 2 === 1;
}

/** The batches that a user can undo and redo, oldest first. */
function stacksOf({ entries }: Model, actor: string): Record<'undo' | 'redo', number[]> {
  const stacks = { undo: [] as number[], redo: [] as number[] };
  for (const [offset, { meta, isEmpty }] of entries.entries()) {
    const from = (['undo', 'redo'] as const).find((name) => stacks[name].includes(meta?.['undoes'] as number));
    if (from !== undefined) stacks[from] = stacks[from].filter((one) => one !== meta!['undoes']);
    if (meta?.['actor'] !== actor || isEmpty === true || meta['timer'] !== undefined) continue;
    if (from !== undefined) stacks[from === 'undo' ? 'redo' : 'undo'].push(offset);
    else Object.assign(stacks, { undo: [...stacks.undo, offset], redo: [] });
  }
  return stacks;
}

export const undo = feature({
  name: 'undo',
  kinds: WRITABLE,
  start(world, tookEffect) {
    const { model, transactions } = world;
    const options = { compensate: () => undefined };
    const stacks = new WeakMap<Store, UndoStacks<Tables, NoEvents, unknown>>();

    function expectUndone(outcome: Outcome<Committed>, now: number, offset: number, meta: Row): void {
      const body = (draft: Draft): void => {
        if (offset < world.oldestCertain()) draft.mayFailWith.push('OffsetCompacted');
        revertTimers(draft, offset);
        revert(draft, offset);
      };
      transactions.expectCommit(outcome, { now, body, meta: { ...meta, undoes: offset } });
      if (outcome.code === undefined) tookEffect();
    }

    return {
      steps: {
        undo: step({
          weight: 3,
          overlaps: true,
          draw: (random) => random.below(5),
          run(back) {
            const own = [...model.entries.keys()].filter((offset) => model.entries[offset]!.meta !== undefined);
            const [offset, now] = [own.at(-1 - back), world.time];
            if (offset === undefined) return;
            transactions.track(
              () => world.writer.undo(offset, options),
              (outcome) => expectUndone(outcome, now, offset, {}),
            );
          },
        }),
        'use the undo stack': step({
          weight: 4,
          overlaps: true,
          draw: (random) => ({ actor: random.pick(ACTORS), stack: random.pick(['undo', 'undo', 'redo'] as const) }),
          run({ actor, stack }) {
            const { writer, time } = world;
            if (!stacks.has(writer)) stacks.set(writer, undoStacks(writer as never));
            transactions.track(
              () => stacks.get(writer)![stack](actor, options) as Committed | undefined,
              (outcome) => {
                // A stack may have lost what is no longer in memory, and what an erasure has emptied.
                const isInMemory = writer.stats().log.batches >= writer.head && !world.features.has('history on disk');
                const isComplete = isInMemory && model.entries.every(({ erased }) => erased === undefined);
                const undone = (outcome.value as { meta?: Row } | undefined)?.meta?.['undoes'] as number | undefined;
                const offset = isComplete ? stacksOf(model, actor)[stack].at(-1) : undone;
                if (offset !== undefined && matches(outcome, { value: undefined }))
                  expectTrue('an undo stack is empty', false, { offset });
                if (offset !== undefined) return expectUndone(outcome as Outcome<Committed>, time, offset, { actor });
                const refused = anyOf('Conflict', 'RowInvalid', 'UniqueViolation', 'BatchTooLarge', 'OffsetCompacted');
                const isFine =
                  matches(outcome, { value: undefined }) || (!isComplete && matches(outcome.code, refused));
                expectTrue('an undo stack has a batch too many', isFine, outcome);
              },
            );
          },
        }),
      },
    };
  },
});
