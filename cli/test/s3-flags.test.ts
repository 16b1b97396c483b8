import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { EXIT } from '../src/failure.js';
import { memoir } from './support/memoir.js';

it.each(['--fail-fast', '--new-generation'])('a backup to a folder refuses %s, which is only for S3', async (flag) => {
  const ended = await memoir('backup', testFolder(), testFolder(), flag);
  expect(ended).toMatchObject({ code: EXIT.usage, err: expect.stringContaining(flag) });
});
