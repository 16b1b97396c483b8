import { expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { createStore, MemoirError, table } from '../../../src/entries/index.js';
import { printError } from '../../../src/platform/print-error.js';
import { fileLogs } from '../../../src/entries/stores.js';
import { platform } from '../../../src/platform/platform.js';
import { storesSettings } from '../../../src/tenants/stores-settings.js';

function printedBy(act: () => unknown) {
  const spy = vi.spyOn(console, 'error').mockImplementation(() => undefined);
  onTestFinished(() => spy.mockRestore());
  act();
  return spy.mock.calls;
}

it('prints a warning in one line with the place of the call, however few frames a stack has', () => {
  const { stackTraceLimit } = Error;
  onTestFinished(() => void Object.assign(Error, { stackTraceLimit }));
  Error.stackTraceLimit = 2;
  const tables = { tasks: table(z.object({ id: z.int(), level: z.int().default(1) }), { primaryKey: 'id' }) };
  const store = createStore({ tables, onError: printError });
  store.transact((tx) => tx.tasks.insert({ id: 1, level: 5 }));
  expect(printedBy(() => store.transact((tx) => tx.tasks.update(1, (row) => ({ ...row, level: undefined }))))).toEqual([
    ['memoir: warning:', expect.stringMatching(/^an update .* \(DefaultRestored, at .*print-error.test.ts:\d+:\d+\)$/)],
  ]);
  expect(Error.stackTraceLimit).toBe(2);
});

it.each([
  ['    at async file:///My%20app/main.js:3:9', ', at file:///My%20app/main.js:3:9'],
  ['    at run (C:\\apps (old)\\main.js:3:9)', ', at C:\\apps (old)\\main.js:3:9'],
  ['run@https://shop.example/@app/main.js:3:9', ', at https://shop.example/@app/main.js:3:9'],
  ['    at next (/app/node_modules/rxjs/index.js:1:1)\n    at listOnTimeout (node:internal/timers:5:7)', ''],
])('prints the cause, and the place in %s', (stack, place) => {
  const fields = { reason: 'EffectFailing', isWarning: true, cause: new Error('no route') } as const;
  const warning = Object.assign(new MemoirError('Warning', 'it fails', fields), { stack });
  expect(printedBy(() => printError(warning))[0]![1]).toBe(`it fails. Cause: no route (EffectFailing${place})`);
});

it("prints a tenant's warning with its store and its reason", () => {
  const spy = vi.spyOn(platform, 'onError').mockImplementation(printError);
  onTestFinished(() => spy.mockRestore());
  const tables = { tasks: table(z.object({ id: z.int() }), { primaryKey: 'id' }) };
  const { report } = storesSettings({ tables, logs: fileLogs({ dir: 'unused' }) });
  const warning = new MemoirError('Warning', 'it fails', { reason: 'EffectFailing', isWarning: true });
  expect(printedBy(() => report(warning, 'acme'))[0]![1]).toContain('"acme". Cause: it fails (EffectFailing');
});

it('prints any other error whole', () => {
  const error = new Error('lost');
  expect(printedBy(() => printError(error))[0]![1]).toBe(error);
});
