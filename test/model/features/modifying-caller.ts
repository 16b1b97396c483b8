// A caller that modifies all that it has passed to the store or got from it. Nothing that the store says later changes.
import { feature } from '../harness/feature.js';
import { isObject } from '../harness/match.js';
import { statement } from '../harness/part.js';
import { MINUTE } from '../harness/world.js';
import { drawKey } from './rows.js';

const isRow = (value: Record<string, unknown>): boolean =>
  'id' in value && ['city', 'person', 'n'].some((field) => field in value);

/** Changes all that is not frozen, except what `spares` accepts. */
function deface(value: unknown, spares: (value: Record<string, unknown>) => boolean, seen = new Set<unknown>()): void {
  if (!isObject(value) || seen.has(value) || spares(value)) return;
  seen.add(value);
  if (value instanceof Date) return void value.setTime(0);
  if (value instanceof Uint8Array) return void value.fill(0);
  for (const [name, field] of Object.entries(value)) {
    deface(field, spares, seen);
    if (!isObject(field)) Reflect.set(value, name, 'defaced');
  }
  if (Array.isArray(value) && !Object.isFrozen(value)) value.shift();
}

export const modifyingCaller = feature({
  name: 'a modifying caller',
  start: (world, tookEffect) => ({
    onShared(value, what) {
      deface(value, (one) => what === 'result' && isRow(one));
      tookEffect();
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
