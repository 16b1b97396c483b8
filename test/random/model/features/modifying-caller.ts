// A caller that modifies all that it has passed to the store or got from it. Nothing that the store says later changes.
import { expect } from 'vitest';

import { feature } from '../harness/feature.js';
import { isObject } from '../harness/match.js';
import { statement } from '../harness/part.js';
import { MINUTE } from '../harness/world.js';
import { drawKey } from './rows.js';

/** Returns false if the Date is read-only. */
function trySetTime(date: Date, time: number): boolean {
  try {
    date.setTime(time);
    return true;
  } catch (error) {
    expect(String(error)).toContain('read-only');
    return false;
  }
}

/** Checks the Dates of all changes in a value. `isInRow` tells that the value is a row, or a part of one. */
function expectReadOnlyDates(value: unknown, isInRow = false, seen = new Set<unknown>()): void {
  if (!isObject(value) || seen.has(value)) return;
  seen.add(value);
  if (isInRow && value instanceof Date) expect(trySetTime(value, 0), 'a stored Date was modified').toBe(false);
  for (const [field, inner] of Object.entries(value))
    expectReadOnlyDates(inner, isInRow || ('kind' in value && ['before', 'after'].includes(field)), seen);
}

/** Changes all that is not frozen. */
function deface(value: unknown, seen = new Set<unknown>()): void {
  if (!isObject(value) || seen.has(value)) return;
  seen.add(value);
  if (value instanceof Date) return void trySetTime(value, 0);
  if (value instanceof Uint8Array) return void value.fill(0);
  for (const [field, inner] of Object.entries(value))
    if (isObject(inner)) deface(inner, seen);
    else Reflect.set(value, field, 'defaced');
  if (Array.isArray(value) && !Object.isFrozen(value)) value.shift();
}

/** Also finds unfrozen rows that were decoded for this caller alone, which `deface` could change without an effect. */
function expectFrozenChanges(value: unknown, seen = new Set<unknown>()): void {
  if (!isObject(value) || seen.has(value)) return;
  seen.add(value);
  if ('kind' in value)
    for (const field of ['before', 'after'])
      expect(Reflect.get(value, field), `${field} of a change`).toSatisfy(Object.isFrozen);
  for (const inner of Object.values(value)) expectFrozenChanges(inner, seen);
}

export const modifyingCaller = feature({
  name: 'a modifying caller',
  start: (world, tookEffect) => ({
    onShared(value, what) {
      if (what === 'result') expectReadOnlyDates(value);
      if (what === 'result') expectFrozenChanges(value);
      deface(value);
      tookEffect();
    },
    checkView(db) {
      for (const table of Object.keys(world.tables)) expectReadOnlyDates([...db[table]!.scan()], true);
    },
    statements: {
      postpone: statement({
        draw: (random) => drawKey(random, world, 'orders'),
        run: (tx, key) =>
          tx['orders']!.update(key, (row) => {
            const due = row['due'] as Date;
            due.setTime(due.getTime() + MINUTE);
            return { ...row };
          }),
      }),
    },
  }),
});
