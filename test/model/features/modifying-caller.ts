// A caller that modifies all that it has passed to the store or got from it. Nothing that the store says later changes.
import { MemoirError } from '../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { isObject } from '../harness/match.js';
import { statement } from '../harness/part.js';
import { MINUTE } from '../harness/world.js';
import { drawKey } from './rows.js';

/** In production, callers get the stored rows and the stored data of events, and must leave them alone. */
const isStored = (name: string, value: object): boolean =>
  ['before', 'after', 'data'].includes(name) || ('id' in value && !('offset' in value) && !('root' in value));

/** Changes all that is not frozen. */
function deface(value: unknown, sparesStored: boolean, name = '', seen = new Set<unknown>()): void {
  if (!isObject(value) || seen.has(value) || (sparesStored && isStored(name, value))) return;
  seen.add(value);
  if (value instanceof Date) return void value.setTime(0);
  if (value instanceof Uint8Array) return void value.fill(0);
  for (const [field, inner] of Object.entries(value))
    if (isObject(inner)) deface(inner, sparesStored, field, seen);
    else Reflect.set(value, field, 'defaced');
  if (Array.isArray(value) && !Object.isFrozen(value)) value.shift();
}

export const modifyingCaller = feature({
  name: 'a modifying caller',
  start: (world, tookEffect) => ({
    onShared(value, what) {
      deface(value, what === 'result' && world.mode === 'production');
      tookEffect();
    },
    expectsError: (error) => error instanceof MemoirError && error.reason === 'StoredValueModified',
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
