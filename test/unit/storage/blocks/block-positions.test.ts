import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { BlockPositions } from '../../../../src/storage/blocks/block-positions.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { root } from '../../../support/repository/repository.js';

const golden = readFileSync(join(root, 'test/compatibility/golden/shared-consumers'));

function positionsIn(value: Uint8Array): BlockPositions {
  const medium = new BlockMedium();
  medium.values.set('consumers', value);
  return new BlockPositions(medium.open(), () => '0');
}

it('reads stored positions and leases, and ends the leases when it replaces the positions', async () => {
  const positions = positionsIn(golden);
  const lease = async () => (await positions.update(() => undefined)).get('mailer')!.lease;
  const mailer = { name: 'mailer', lineage: 'golden', offset: 7, status: 'held', maxBytes: 1000, maxAgeMs: Infinity };
  const loaded = await positions.load();
  expect(loaded).toEqual([mailer, { ...mailer, name: 'old', status: 'invalid' }]);
  expect(await lease()).toEqual({ id: 'loop', renewals: 2, ms: 3000 });
  await positions.save(loaded);
  expect([await positions.load(), await lease()]).toEqual([loaded, undefined]);
});

it('refuses a damaged value', async () => {
  await expect(positionsIn(golden.subarray(1)).load()).rejects.toMatchObject({ code: 'Damaged' });
});
