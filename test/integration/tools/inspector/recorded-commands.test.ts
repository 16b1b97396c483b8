import { expect, it } from 'vitest';

import { inspector } from '../../../../src/entries/inspector.js';
import { open, queue, servedBank } from '../../../support/servers/served-bank.js';
import { serve } from '../../../support/stores/inspected-store.js';

it('the inspector shows a recorded command apart from the meta of its batch', async () => {
  const { store, post } = servedBank({ record: true });
  await post(queue(1, [open('savings')]));
  const { ask } = await serve(inspector(store));
  const { command, meta } = JSON.parse((await ask('/api/batch?at=1')).text);
  expect(JSON.stringify(command)).toContain('savings');
  expect(JSON.stringify(meta)).not.toContain('memoirRecord');
});
