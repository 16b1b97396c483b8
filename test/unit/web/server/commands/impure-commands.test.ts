import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore } from '../../../../../src/entries/index.js';
import { guarded } from '../../../../../src/platform/runtime/purity-guard.js';
import { collectWarnings } from '../../../../support/assertions/warnings.js';
import { command, servedBank } from '../../../../support/servers/served-bank.js';

/** Sends a command twice. */
async function run(handler: () => unknown, options: { deterministic?: boolean } = {}) {
  const { onError, warnings } = collectWarnings();
  const { post } = servedBank(
    { commands: { draw: command(t.null, handler, { allow: true, ...options }) } },
    { onError },
  );
  const { body } = await post({ commands: ['1', '2'].map((id) => ({ id, name: 'draw', input: null })) });
  expect(body.outcomes).toMatchObject([{ status: 'accepted' }, { status: 'accepted' }]);
  return warnings();
}

describe('a served command', () => {
  it.each([
    ['Date.now', () => Date.now()],
    ['new Date()', () => new Date().getTime()],
    ['Math.random', () => Math.random()],
    ['crypto.randomUUID', () => crypto.randomUUID()],
  ])('that uses %s is accepted, and reported once', async (global, handler) => {
    const message = expect.stringContaining(`draw used ${global}`) as unknown;
    expect(await run(handler)).toMatchObject([{ reason: 'ImpureCommand', path: 'commands.draw', message }]);
  });

  it('is not reported if it has `deterministic: false`', async () => {
    expect(await run(() => Math.random(), { deterministic: false })).toEqual([]);
  });

  it('is not blamed for the clock that a store reads when it opens a view', async () => {
    for (const options of [{}, { clock: () => Date.now() }]) {
      const store = createStore({ events: { Drawn: t.strict({}) }, ...options });
      expect(await run(() => store.now().offset)).toEqual([]);
    }
  });

  it('may call new Date(value) and performance.now() without a warning', async () => {
    expect(await run(() => new Date(0).getTime() < performance.now())).toEqual([]);
  });

  it('is still checked for impurity after a nested guarded call, and the globals are restored', async () => {
    const before = Date;
    expect(await run(() => guarded({ name: 'inner' }, () => 1) + Date.now())).toHaveLength(1);
    expect(Date).toBe(before);
  });
});
