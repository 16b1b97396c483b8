import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { json } from '../../../../src/codecs/json/json-codec.js';
import type { ByteCodec } from '../../../../src/codecs/schema/byte-codec.js';
import { readSchema } from '../../../../src/codecs/schema/store-schema.js';
import { updateWriters } from '../../../../src/codecs/schema/update-writers.js';
import { createStore, describeSchema, table } from '../../../../src/entries/index.js';
import { batchFormat } from '../../../../src/log/format/batch-schema.js';

const tables = { notes: table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' }) };
const schema = readSchema(describeSchema({ tables }));

/** A batch with an insert, an update and a deletion. */
function batchOfEachKind() {
  const store = createStore({ tables });
  store.transact((tx) => ['a', 'b'].map((id) => tx.notes.insert({ id, text: 'old' })));
  store.transact((tx) => {
    tx.notes.put({ id: 'a', text: 'new' });
    tx.notes.delete('b');
    tx.notes.insert({ id: 'c', text: 'new' });
  });
  return store.batch(2);
}

/** JSON with a writer of updates, which records the rows that it gets. */
function withUpdateWriter(calls: unknown[]): ByteCodec {
  return {
    ...json,
    coder(shape, namespace) {
      const coder = json.coder(shape, namespace);
      updateWriters.set(coder.write, (before, after, to) => {
        calls.push([before, after]);
        coder.write(before, to);
        to.long(1);
        coder.write(after, to);
      });
      return coder;
    },
  };
}

it('a batch has the same bytes if a writer of updates writes its updates', () => {
  const batch = batchOfEachKind();
  const calls: unknown[] = [];
  const body = batchFormat(withUpdateWriter(calls), schema).encoder.encode(batch);
  expect(body).toEqual(batchFormat(json, schema).encoder.encode(batch));
  expect(calls).toEqual([
    [
      { id: 'a', text: 'old' },
      { id: 'a', text: 'new' },
    ],
  ]);
});

it('a codec that spreads another coder and replaces its `write` also writes the rows of updates', () => {
  const inner = withUpdateWriter([]);
  const marking: ByteCodec = {
    ...inner,
    coder(shape, namespace) {
      const coder = inner.coder(shape, namespace);
      return {
        ...coder,
        write(row, to) {
          to.string('mark');
          coder.write(row, to);
        },
        read(from) {
          expect(from.string()).toBe('mark');
          return coder.read(from);
        },
      };
    },
  };
  const batch = batchOfEachKind();
  const { encoder, decoder } = batchFormat(marking, schema);
  expect(decoder.decode(encoder.encode(batch)).changes).toEqual(batch.changes);
});

it('an encoded batch keeps its bytes while later ones are encoded, since a log may hold it for any time', () => {
  const batch = batchOfEachKind();
  const { encoder } = batchFormat(json, schema);
  const held = Array.from({ length: 200 }, (_, i) => {
    const body = encoder.encode({ ...batch, offset: i + 1 });
    return { body, copy: body.slice() };
  });
  for (const { body, copy } of held) expect(body).toEqual(copy);
});
