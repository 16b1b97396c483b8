import { expect, it } from 'vitest';

import { Forwarder } from '../../../../../src/fsm/node/requests/forwarder.js';

it('refuses a call whose deadline has passed, without sending it', async () => {
  // The host and the call are empty, so any attempt to send the call would throw.
  const outcome = await new Forwarder({} as never).forward({} as never, AbortSignal.abort());
  expect(outcome).toMatchObject({ error: { code: 'LogRefused' } });
});
