import { describe, it } from 'vitest';

import { ByteWriter } from '../../../src/codecs/bytes/byte-writer.js';
import type { WrittenSchema } from '../../../src/log/byte-log.js';
import { byteLogContract, type ByteLogContractOptions } from '../../../src/entries/testing.js';

export function schemaOf(fingerprint: string): WrittenSchema {
  return {
    avro: '{"type":"record","name":"batch","fields":[]}',
    notes: { 'memoir.codec': 'avro', 'memoir.fingerprint': fingerprint },
    fingerprint,
  };
}

/** The body of an entry: its offset and a text. */
export function bodyOf(offset: number, text = ''): Uint8Array {
  const to = new ByteWriter(text.length + 16);
  to.long(offset);
  to.string(text);
  return to.since(0);
}

/** The bodies of the entries that follow `head`. */
export function bodiesAfter(head: number, count: number, text = 'entry'): Uint8Array[] {
  return Array.from({ length: count }, (_, i) => bodyOf(head + 1 + i, `${text} ${head + 1 + i}`));
}

/** Runs the contract of `ByteLog` as tests. */
export function testByteLog(name: string, options: ByteLogContractOptions): void {
  describe(name, () => {
    for (const check of byteLogContract(options)) it(check.name, check.run);
  });
}
export { collect } from '../async/async-iterables.js';
