import { describe, expect, it } from 'vitest';

import { json } from '../../../../src/codecs/json/json-codec.js';
import { EncodedLog } from '../../../../src/snapshots/encoding/encoded-log.js';
import { SegmentBytes } from '../../../../src/snapshots/encoding/encoded-segment.js';
import type { AnyBatch } from '../../../../src/log/batch.js';
import { batchFormat } from '../../../../src/log/format/batch-schema.js';

const { encoder, decoder, schema } = batchFormat(json, { tables: [], events: undefined });

const batchAt = (offset: number): AnyBatch => ({
  offset,
  at: offset,
  id: `b${offset}`,
  meta: { actor: `a${offset}` },
  changes: [],
  events: [],
});

/** The batches of the log, of which the newest four segments and the last, partial one remain objects. */
const COUNT = 6 * 1024 + 100;

/** A log that has received the bytes of those batches for which `hasBytes` returns true. */
function filledLog(hasBytes = (_offset: number) => true, fingerprint = schema.fingerprint): EncodedLog {
  const log = new EncodedLog('one');
  for (let offset = 1; offset <= COUNT; offset++) {
    log.append([batchAt(offset)], { expect: offset - 1 });
    if (hasBytes(offset)) log.keepBytes(encoder.encode(batchAt(offset)), fingerprint);
  }
  return log;
}

/** Encodes old segments. Returns how many batches had to be encoded. */
function encodeAll(log: EncodedLog): number {
  let encoded = 0;
  const encode = (batch: AnyBatch) => {
    encoded++;
    return encoder.encode(batch);
  };
  while (log.encodeStep({ encode, decoder, fingerprint: schema.fingerprint }));
  return encoded;
}

function expectBatches(log: EncodedLog, change = (batch: AnyBatch) => batch): void {
  expect([...log.read(1)]).toStrictEqual(Array.from({ length: COUNT }, (_, i) => change(batchAt(i + 1))));
  expect(log.at(2048)).not.toBe(log.at(2048));
  expect(log.at(2049)).toBe(log.at(2049));
}

describe('a segment whose bytes the log has received', () => {
  it('is not encoded again', () => {
    const log = filledLog();
    expect(encodeAll(log)).toBe(0);
    expectBatches(log);
  });

  it.each([
    ['the bytes of its first batch are missing', filledLog((offset) => offset !== 1), 1024],
    ['the bytes of another batch are missing', filledLog((offset) => offset !== 500), 1024],
    ['its last batch is missing', filledLog((offset) => offset !== 1024), 1024],
    ['the schema has changed since', filledLog(undefined, 'another'), 2048],
  ])('is encoded again if %s', (_, log, encoded) => {
    expect(encodeAll(log)).toBe(encoded);
    expectBatches(log);
  });

  it('is encoded again if its bytes were too many to keep', () => {
    const log = new EncodedLog('one');
    const large = (offset: number) => ({ ...batchAt(offset), meta: { actor: 'a'.repeat(2000) } });
    for (let offset = 1; offset <= 5 * 1024; offset++) {
      log.append([large(offset)], { expect: offset - 1 });
      log.keepBytes(encoder.encode(large(offset)), schema.fingerprint);
    }
    expect(encodeAll(log)).toBe(1024);
    expect(log.at(1024)).toStrictEqual(large(1024));
  });

  it('is not copied further once its first batches are far too large', () => {
    const bytes = new SegmentBytes(schema.fingerprint, 1024);
    const added = Array.from({ length: 20 }, (_, index) => bytes.add(index, new Uint8Array(5000), schema.fingerprint));
    expect(added.indexOf(false)).toBe(10);
  });

  it('does not keep a value that was erased', () => {
    const log = filledLog();
    const erased = (batch: AnyBatch) => (batch.offset % 2 === 0 ? { ...batch, meta: {} } : batch);
    for (const _ of log.erase(erased, () => true));
    expect(encodeAll(log)).toBe(2048);
    expectBatches(log, erased);
  });

  it('loses its older batches when the log is truncated, and all its bytes when the log is cleared', () => {
    const log = filledLog();
    log.truncateBefore(1500);
    encodeAll(log);
    expect(log.find(1499)).toBeUndefined();
    expect(log.at(1500)).toStrictEqual(batchAt(1500));
    expect([...log.search(() => true)].length).toBe(COUNT - 1499);
    log.clear({ head: 0, lastAt: 0 });
    expect([encodeAll(log), log.encodedBytes]).toEqual([0, 0]);
  });
});
