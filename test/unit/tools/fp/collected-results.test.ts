import { either as E } from 'fp-ts';
import { forkJoin, of } from 'rxjs';
import { expect, it } from 'vitest';

import { effectTask } from '../../../../src/entries/fp.js';

const run = (sms: unknown) =>
  effectTask(() => forkJoin({ email: of(E.right(1)), sms: of(sms) }))({}, {
    signal: new AbortController().signal,
  } as never);

it('an effect fails on a Left among the results that forkJoin has collected in an object', async () => {
  await expect(run(E.left('no credit'))).rejects.toBe('no credit');
  await expect(run([E.left('no credit')])).rejects.toBe('no credit');
  await expect(run(E.right(2))).resolves.toBeDefined();
});
