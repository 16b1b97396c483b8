import { cpSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { effects, openStore, type LogPlan } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { attemptMarks } from '../../../../src/log/system-catalog/attempts.js';
import { STORE_PARTS } from '../../../../src/store/store-reader.js';
import type { WritableStoreParts } from '../../../../src/store/writable-store.js';
import { events } from '../../../compatibility/golden/generators/releases/make-marks.js';
import { gate } from '../../../support/effects/mail-effects.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { root } from '../../../support/repository/repository.js';

/** Opens a copy of a folder as after a crash. Returns its first mark at the start, and once the delivery has begun. */
async function restart(name: string) {
  const dir = testFolder();
  cpSync(join(root, 'test/compatibility/golden/marks-41408cd', name), dir, { recursive: true });
  // The golden folders lack the lock, which would show that they are no copies, and that their writer has crashed.
  const plan = fileLog({ dir, isCopy: false });
  const log: LogPlan = { ...plan, open: async () => Object.assign(await plan.open(), { wasAbandoned: true }) };
  const [decided, ended] = [gate(), gate()];
  const mails = effects({
    name: 'mails',
    events,
    on: {
      async Opened({ data }) {
        if (data.id === 'a') decided.open();
        await ended.passed;
      },
    },
  });
  await using store = await openStore({
    tables: {},
    events,
    effects: [mails],
    log,
    onError: decided.open,
    environment: 'test',
  });
  const { metadata } = (store as unknown as { [STORE_PARTS](): WritableStoreParts })[STORE_PARTS]().parts;
  const found = attemptMarks(metadata.sequences, 'mails')[0];
  await decided.passed;
  const next = attemptMarks(metadata.sequences, 'mails')[0];
  ended.open();
  return { found, next, parked: store.effects.parked().length };
}

it.each([
  ['joined', 2],
  ['overtaken', 3],
  ['shared', 3],
])('counts a mark of 0.11 with the overlap %s as one crash', async (overlap, count) => {
  const next = { count: 2, overlap: 'none' };
  expect(await restart(overlap)).toMatchObject({ found: { count, overlap }, next, parked: 0 });
});

it('parks a delivery that ran alone at its third crash under 0.11', async () => {
  expect(await restart('none')).toMatchObject({ found: { count: 3, overlap: 'none' }, parked: 1 });
});
