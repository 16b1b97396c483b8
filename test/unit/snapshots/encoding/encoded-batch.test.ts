import { describe, expect, it } from 'vitest';

import { json } from '../../../../src/codecs/json/json-codec.js';
import { EncodedLog } from '../../../../src/snapshots/encoding/encoded-log.js';
import type { AnyBatch } from '../../../../src/log/batch.js';
import { batchFormat } from '../../../../src/log/format/batch-schema.js';
import { EncodedBatch } from '../../../../src/snapshots/encoding/encoded-batch.js';

const field = { name: 'k', shape: { kind: 'string' }, optional: false } as const;
const row = { kind: 'record', name: 'Row', fields: [field] } as const;
const { encoder, decoder, schema } = batchFormat(json, {
  tables: [{ name: 'items', version: 1, primaryKey: ['k'], bare: true, row }],
  events: undefined,
});
const codec = { encode: (batch: AnyBatch) => encoder.encode(batch), decoder, ...schema };

function batchOf(offset: number): AnyBatch {
  const after = { k: `k${offset}` };
  const change = { table: 'items', key: after.k, kind: 'insert', before: undefined, after } as const;
  return { offset, at: 10 * offset, id: undefined, meta: {}, changes: [change], events: [] };
}

/** A log whose first batches are encoded, and the others as appended. */
function mixedLog(encoded: number, count: number, fingerprint = schema.fingerprint): EncodedLog {
  const log = new EncodedLog('one');
  for (let offset = 1; offset <= encoded; offset++)
    log.appendEncoded(
      new EncodedBatch(offset, encoder.encode(batchOf(offset)), fingerprint, (body) => decoder.decode(body)),
    );
  for (let offset = encoded + 1; offset <= count; offset++) log.append([batchOf(offset)], { expect: offset - 1 });
  return log;
}

const keysOf = (batches: Iterable<AnyBatch>) => [...batches].map(({ changes }) => changes[0]!.key);

describe('encoded batches of a log', () => {
  it('are read like those that were appended', () => {
    const log = mixedLog(3, 5);
    expect([...log.read(1)]).toEqual([1, 2, 3, 4, 5].map(batchOf));
    expect([log.timeOf(2), log.offsetAt(35), log.head, log.lastAt]).toEqual([20, 3, 5, 50]);
  });

  it('are decoded by a search only if their bytes match', () => {
    const log = mixedLog(3, 4);
    const hasTwo = (bytes: Uint8Array) => String.fromCharCode(...bytes).includes('k2');
    expect(keysOf(log.search(hasTwo))).toEqual(['k2', 'k4']);
  });

  it('can be replaced by an erasure', () => {
    const log = mixedLog(3, 4);
    const erased = { ...batchOf(2), changes: [] };
    const change = (batch: AnyBatch) => (batch.offset === 2 ? erased : batch);
    for (const _ of log.erase(change, () => true));
    expect([...log.read(1)]).toEqual([batchOf(1), erased, batchOf(3), batchOf(4)]);
  });

  it.each([
    ['move to a segment of bytes as they are', schema.fingerprint, 2],
    ['stay if their schema has changed since', 'another', 1],
  ])('%s', (_, fingerprint, segments) => {
    const log = mixedLog(1000, 6 * 1024, fingerprint);
    const before = log.at(7);
    while (log.encodeStep(codec));
    const bytes = encoder.encode(batchOf(1000)).length * 1024;
    expect(Math.round(log.encodedBytes / bytes)).toBe(segments);
    expect(log.at(7)).toEqual(before);
  });
});
