import { describe, expect, it } from 'vitest';

import { joinFields } from '../../../../src/codecs/shapes/join-fields.js';
import type { FieldShape, RecordShape, Shape } from '../../../../src/codecs/shapes/shape.js';

const field = (name: string, shape: Shape, optional = false): FieldShape => ({ name, shape, optional });
const row = (...fields: readonly FieldShape[]): RecordShape => ({ kind: 'record', name: 'Row', fields });
const text: Shape = { kind: 'string' };
const level = (...values: readonly string[]): Shape => ({ kind: 'enum', name: 'Level', values });
const ref: Shape = { kind: 'ref', name: 'Level' };

describe('joinFields', () => {
  it('adds the fields that a record lacks, as optional ones', () => {
    const joined = joinFields(row(field('id', text)), row(field('id', { kind: 'int' }), field('n', { kind: 'int' })));
    expect(joined).toEqual(row(field('id', text), field('n', { kind: 'int' }, true)));
  });

  it('returns the same record if it lacks none', () => {
    const own = row(field('id', text));
    expect(joinFields(own, row(field('id', text)))).toBe(own);
  });

  it('defines each type once, where it first occurs', () => {
    const high = level('high');
    expect(joinFields(row(field('a', high)), row(field('b', high), field('a', ref), field('c', ref)))).toEqual(
      row(field('a', high), field('b', ref, true), field('c', ref, true)),
    );
    expect(joinFields(row(), row(field('a', high), field('b', ref)), new Set())).toEqual(row());
  });

  it('renames a type if the record has another one of its name', () => {
    const other = { ...level('low'), name: 'Level_' };
    expect(joinFields(row(field('a', level('high'))), row(field('b', level('low')), field('c', ref)))).toEqual(
      row(field('a', level('high')), field('b', other, true), field('c', { kind: 'ref', name: 'Level_' }, true)),
    );
  });

  it('keeps types that contain themselves', () => {
    const tree = (items: Shape): Shape => ({ kind: 'record', name: 'Tree', fields: [field('items', items)] });
    const own = tree({ kind: 'list', item: { kind: 'ref', name: 'Tree' } });
    expect(joinFields(row(), row(field('tree', own)))).toEqual(row(field('tree', own, true)));
  });
});
