import { expect, it } from 'vitest';

import { Browser, BROWSERS } from '../../support/browsers/browser.js';
import { servePage } from '../../support/browsers/page-server.js';

it.each(BROWSERS)('closes each kind of object at the end of a `using` block in %s', async (name) => {
  const browser = await Browser.start(name);
  const tab = await browser.open(await servePage('test/support/browsers/using-page.ts'));
  const kinds = ['store', 'view', 'consumer', 'snapshot', 'replica', 'state machine', 'durable store', 'client'];
  expect(await tab.evaluate('window.page.dispose()')).toEqual(kinds);
});

it.each(BROWSERS)("runs memoir's own `using` declarations in %s, and adds no built-in for them", async (name) => {
  const browser = await Browser.start(name);
  const url = await servePage('test/support/browsers/using-page.ts');
  const tab = await browser.open(url);
  expect(await tab.evaluate('window.page.runOnNode()')).toBe(1);
  // Once Debian's WebKit has these built-ins, only `npm run check:bundles` runs the package without them.
  if (name === 'WebKit') expect(await tab.evaluate('window.page.builtIns()')).toEqual([]);
});
