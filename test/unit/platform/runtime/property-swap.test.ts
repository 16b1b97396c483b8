import { afterEach, describe, expect, it, vi } from 'vitest';

import { SwappedProperty, swapOf } from '../../../../src/platform/runtime/property-swap.js';

afterEach(() => void vi.unstubAllGlobals());

describe.each(['allowed', 'forbidden'])('a swap where code generation is %s', (generation) => {
  function swapIn(holder: Record<string, unknown>, ...keys: string[]) {
    function Forbidden(): never {
      throw new EvalError('forbidden');
    }
    if (generation === 'forbidden') vi.stubGlobal('Function', Forbidden);
    const swap = swapOf(keys.map((key) => new SwappedProperty(holder, key, () => () => 'trapped')));
    vi.unstubAllGlobals();
    return swap;
  }

  it('replaces whichever function the property has, each time', () => {
    const holder = { 'a "name"': () => 'first' };
    const swap = swapIn(holder, 'a "name"');
    for (const original of [holder['a "name"'], holder['a "name"'], () => 'second']) {
      holder['a "name"'] = original;
      swap.replace();
      expect(holder['a "name"']()).toBe('trapped');
      swap.restore();
      expect(holder['a "name"']).toBe(original);
    }
  });

  it('keeps a function that was assigned meanwhile', () => {
    const holder = { now: () => 'first' };
    const swap = swapIn(holder, 'now');
    swap.replace();
    holder.now = () => 'assigned';
    swap.restore();
    expect(holder.now()).toBe('assigned');
  });

  it('skips a property that is read-only, missing or no function, until it can be replaced', () => {
    const fixed = () => 'fixed';
    const holder: Record<string, unknown> = Object.defineProperty({ number: 1 }, 'fixed', { value: fixed });
    const swap = swapIn(holder, 'fixed', 'missing', 'number');
    swap.replace();
    expect([holder['fixed'], Object.entries(holder)]).toEqual([fixed, [['number', 1]]]);
    swap.restore();
    holder['missing'] = () => 'added';
    swap.replace();
    expect((holder['missing'] as () => string)()).toBe('trapped');
  });
});
