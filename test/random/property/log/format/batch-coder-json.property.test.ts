import { describe, it } from 'vitest';

import { json } from '../../../../../src/codecs/json/json-codec.js';
import {
  checkBatchRoundTrip,
  checkBatchesAfterSchemaChange,
  checkDamagedBatches,
  checkSelectedParts,
} from '../../../../support/codecs/batch-codec-properties.js';

describe('batches encoded as JSON', () => {
  it('decode to equal batches, and equal batches have equal bytes', () => checkBatchRoundTrip(json));

  it('decode to a batch or throw Damaged if their bytes are changed or truncated', () => checkDamagedBatches(json));

  it('have the same selected parts, whether the others are decoded or skipped', () => checkSelectedParts(json));

  it('can be decoded after their tables have changed', () => checkBatchesAfterSchemaChange(json));
});
