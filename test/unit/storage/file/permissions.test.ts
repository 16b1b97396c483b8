import { join } from 'node:path';

import { expect, it } from 'vitest';

import { fileLog } from '../../../../src/entries/log-file.js';
import { rejectionOf } from '../../../support/assertions/thrown-errors.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';

const folder = suiteFolder();

it.each([
  ['EACCES', true],
  ['EMFILE', false],
])('tells how to restore the owner of files that fail with %s: %s', async (code, hasAdvice) => {
  const dir = join(folder, code);
  await (await fileLog({ dir, host: { disk: fastDisk } }).open()).close();
  const disk = { ...fastDisk, open: () => Promise.reject(Object.assign(new Error(code), { code })) };
  const error = await rejectionOf(fileLog({ dir, host: { disk } }).open());
  expect(error.code).toBe('LogRefused');
  expect(error.message.includes('chown -R')).toBe(hasAdvice);
});
