import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { shapeOf } from '../../../../src/codecs/shapes/shape-from-codec.js';
import { shapeToJson } from '../../../../src/codecs/shapes/shape-json.js';
import { avro } from '../../../../src/entries/avro.js';
import { json, valueCoder } from '../../../../src/entries/index.js';

const Db = t.type({ db: t.string });
const Lsn = t.type({ lsn: t.number });
const both = { db: 'shop', lsn: 7 };

const sharing = (a: t.Mixed, b: t.Mixed) => t.intersection([t.type({ source: a }), t.type({ source: b })]);

describe.each([json, avro])('members of an intersection that share a field, in $name', (codec) => {
  const stored = (Row: t.Mixed, row: unknown): unknown => {
    const coder = valueCoder(Row, codec);
    return coder.decode(coder.encode(row));
  };

  it.each<[string, t.Mixed, unknown]>([
    ['objects', sharing(Db, Lsn), both],
    ['strict and exact objects', sharing(t.strict(Db.props), t.exact(Lsn)), both],
    ['a partial object', sharing(Db, t.partial(Lsn.props)), both],
    ['a partial object without its field', sharing(Db, t.partial(Lsn.props)), { db: 'shop' }],
    ['arrays of objects', sharing(t.array(Db), t.readonlyArray(Lsn)), [both]],
    ['maps of objects', sharing(t.record(t.string, Db), t.record(t.string, Lsn)), { a: both }],
    ['objects within objects', sharing(t.type({ in: Db }), t.type({ in: Lsn })), { in: both }],
    ['nullable objects', sharing(t.union([Db, t.null]), t.union([t.null, Lsn])), both],
    ['nullable objects that are null', sharing(t.union([Db, t.null]), t.union([t.null, Lsn])), null],
    ['objects that are left out', sharing(t.union([Db, t.undefined]), t.union([Lsn, t.undefined])), undefined],
    ['an optional field first', t.intersection([t.partial({ source: Db }), t.type({ source: Lsn })]), both],
    ['optional fields', t.intersection([t.partial({ source: Db }), t.partial({ source: Lsn })]), both],
    [
      'three members',
      t.intersection([t.type({ source: Db }), t.type({ source: Lsn }), t.type({ source: t.type({ n: t.Int }) })]),
      { ...both, n: 1 },
    ],
  ])('store the fields of all, for %s', (_, Row, source) => {
    expect(stored(Row, { source })).toEqual({ source });
  });

  it('refuse a nested field that is missing or unknown, and a value that a refinement refuses', () => {
    const Row = sharing(
      t.refinement(Db, ({ db }) => db !== ''),
      Lsn,
    );
    expect(stored(Row, { source: both })).toEqual({ source: both });
    expect(() => stored(Row, { source: { db: 'shop' } })).toThrow('source.lsn is missing');
    expect(() => stored(Row, { source: { ...both, other: 1 } })).toThrow('source.other is unknown');
    expect(() => stored(Row, { source: { ...both, db: '' } })).toThrow('expected');
  });
});

it('keeps the shape of a shared field to which the other member adds nothing', () => {
  const Source = t.strict({ ...Db.props, ...Lsn.props }, 'Source');
  expect(shapeToJson(shapeOf(sharing(Source, Lsn)))).toBe(shapeToJson(shapeOf(t.type({ source: Source }))));
});
