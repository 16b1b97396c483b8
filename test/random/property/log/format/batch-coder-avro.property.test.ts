import { describe, it } from 'vitest';

import { avro } from 'memoir/avro';
import {
  checkBatchRoundTrip,
  checkBatchesAfterSchemaChange,
  checkDamagedBatches,
  checkSelectedParts,
} from '../../../../support/codecs/batch-codec-properties.js';

describe('batches encoded as Avro', () => {
  it('decode to equal batches, and equal batches have equal bytes', () => checkBatchRoundTrip(avro));

  it('decode to a batch or throw Damaged if their bytes are changed or truncated', () => checkDamagedBatches(avro));

  it('have the same selected parts, whether the others are decoded or skipped', () => checkSelectedParts(avro));

  it('can be decoded after their tables have changed', () => checkBatchesAfterSchemaChange(avro));
});
