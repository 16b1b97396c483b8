import { expect, it } from 'vitest';

import { Browser, BROWSERS } from '../../support/browsers/browser.js';
import { servePage } from '../../support/browsers/page-server.js';

it.each(BROWSERS)('closes each kind of object at the end of a `using` block in %s', async (name) => {
  const browser = await Browser.start(name);
  const tab = await browser.open(await servePage('test/support/browsers/using-page.ts'));
  const kinds = ['store', 'view', 'consumer', 'snapshot', 'replica', 'state machine', 'durable store', 'client'];
  expect(await tab.evaluate('window.page.dispose()')).toEqual(kinds);
});
