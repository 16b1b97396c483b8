import { describe, expect, it } from 'vitest';

import { detached } from '../../../../src/platform/async/async-context.js';
import { watchContexts, withoutContext } from '../../../support/async/contexts.js';

describe('detached', () => {
  it('runs work and its continuations outside the async context, then restores it, even after an error', async () => {
    const { request, seen, note } = watchContexts();
    await request.run('A', async () => {
      await detached(() => Promise.resolve().then(() => note('later')));
      expect(() => detached(() => BigInt('x'))).toThrow(SyntaxError);
      note('after');
    });
    expect(seen).toEqual({ later: ['none'], after: ['A'] });
  });

  it('does not pass on a context that other detached work has entered', () => {
    const { request, seen, note } = watchContexts();
    detached(() => request.run('A', () => detached(() => note('nested'))));
    detached(() => request.enterWith('B'));
    detached(() => note('next'));
    expect(seen).toEqual(withoutContext('nested', 'next'));
  });
});
