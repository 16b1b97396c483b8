import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { effects, planRelease } from '../../../../src/entries/index.js';
import type { Store } from '../../../random/model/harness/store-types.js';
import { emit, releaseFolder, rowsWith, type Release } from '../../../support/stores/releases.js';

const events = { Ordered: z.object({ id: z.string() }) };
const idle = (store: Store) => (store as unknown as { effects: { idle(): Promise<void> } }).effects.idle();

/** A release that differs from the others in the name of an empty table. */
const release = (table: string, more: Release = {}) => ({ tables: { [table]: rowsWith() }, events, ...more });

/** A log that has been rolled back from a release with the effect `shipping`. */
async function afterRollback() {
  const { run, log } = releaseFolder();
  const shipped: string[] = [];
  const on = { Ordered: ({ data }: { data: { id: string } }) => void shipped.push(data.id) };
  const shipping = { effects: [effects({ name: 'shipping', events, on })] };
  const order = (one: Release, id: string) => run(one, emit('Ordered', { id }));
  await order(release('first'), 'before');
  await run(release('first', shipping));
  await order(release('first'), 'rollback');
  return { run, log, order, shipped, shipping };
}

describe('a hotfix that lacks the effect of a rolled-back release', () => {
  it('leaves its events to that effect, also after a restart and a second hotfix', async () => {
    const { run, order, shipped, shipping } = await afterRollback();
    await order(release('hotfix'), 'hotfix');
    await order(release('hotfix'), 'restart');
    await order(release('second'), 'second');
    await run(release('first', shipping), idle);
    await order(release('second'), 'again');
    await run(release('fixed', shipping), idle);
    expect(shipped).toEqual(['rollback', 'hotfix', 'restart', 'second', 'again']);
  });

  it('is safe by the plan', async () => {
    const { log } = await afterRollback();
    const { changes } = await planRelease({ ...release('hotfix'), log });
    const lacking = changes.filter(({ description }) => description === 'lacks the effect shipping');
    expect(lacking).toMatchObject([{ goingBack: 'safe', overlapping: 'safe' }]);
  });

  it('gives up the effect by `drop`', async () => {
    const { run, order, shipped, shipping } = await afterRollback();
    await order(release('hotfix', { drop: ['deliveries:shipping'] }), 'hotfix');
    await order(release('second'), 'second');
    await run(release('fixed', shipping), idle);
    expect(shipped.filter((id) => id !== 'rollback')).toEqual([]);
  });

  it('does not keep a later release from removing the effect', async () => {
    const { run, order, shipped, shipping } = await afterRollback();
    await order(release('hotfix'), 'hotfix');
    await run(release('fixed', shipping), idle);
    await order(release('removed', { drop: ['deliveries:shipping'] }), 'removed');
    await run(release('returned', shipping), idle);
    expect(shipped).toEqual(['rollback', 'hotfix']);
  });
});
