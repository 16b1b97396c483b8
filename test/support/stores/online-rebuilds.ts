import * as t from 'io-ts';
import { onTestFinished, vi } from 'vitest';

import { MemoirError, projection, table } from '../../../src/entries/index.js';
import { platform } from '../../../src/platform/platform.js';
import { SLICE_MS } from '../../../src/platform/scheduling/time-slices.js';

export const orders = table(t.strict({ id: t.number, buyer: t.string, cents: t.number }), { primaryKey: 'id' });

/** What each buyer has ordered, times the version. It is built from the log. */
export const spent = (version: number, { name = 'spent', onFold = (_buyer: string): void => undefined } = {}) =>
  projection({
    name,
    version,
    sources: { orders },
    tables: { [name]: table(t.strict({ buyer: t.string, cents: t.number }), { primaryKey: 'buyer' }) },
    on: {
      changes: {
        orders(tx, { after }) {
          if (after === undefined) return;
          const { buyer, cents } = after;
          onFold(buyer);
          tx[name]!.put({ buyer, cents: (tx[name]!.get(buyer)?.cents ?? 0) + version * cents });
        },
      },
    },
  });

/** The sum of a table's `cents` in a view or transaction, or the code of the error. */
export function centsIn(db: object, name = 'spent'): number | string {
  try {
    const rows = (db as Record<string, { scan(): Iterable<{ cents: number }> }>)[name]!.scan();
    return [...rows].reduce((sum, { cents }) => sum + cents, 0);
  } catch (error) {
    if (error instanceof MemoirError) return error.code;
    throw error;
  }
}

/** Stops a build at the first pause after its twentieth call of `onFold`, until `release`. */
export function holdBuild() {
  const reached = Promise.withResolvers<void>();
  const released = Promise.withResolvers<void>();
  const { pause, elapsed } = platform;
  let folds = 0;
  let skippedMs = 0;
  let isDue = false;
  const spies = [
    vi.spyOn(platform, 'elapsed').mockImplementation(() => elapsed() + skippedMs),
    vi.spyOn(platform, 'pause').mockImplementation(() => {
      if (!isDue) return pause();
      isDue = false;
      reached.resolve();
      return released.promise;
    }),
  ];
  onTestFinished(() => {
    released.resolve();
    for (const spy of spies) spy.mockRestore();
  });
  const onFold = (): void => {
    if (++folds === 20) isDue = true;
    if (isDue) skippedMs += SLICE_MS;
  };
  return { onFold, reached: reached.promise, release: released.resolve };
}
