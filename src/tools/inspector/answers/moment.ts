import { createHash } from 'node:crypto';

import { MemoirError, systemTable } from '../../../core/facade.js';
import type { StoreStats } from '../../../store/facade.js';
import type { TableInfo } from '../answers.js';
import { boundsOf, offsetAsked, type Answer } from '../inspected.js';
import { readAt, sizesIn, tableIn, type Source } from '../source.js';
import { batchLine } from './batches.js';

/** The tables with their keys and indexes, and the queries. */
export const schemaAnswer: Answer<'schema'> = async ({ source, title, canUndo, queries, sql }) => {
  const { tables } = source.stats();
  return readAt(source, source.head, (moment) => ({
    title,
    canUndo,
    hasSql: sql !== undefined,
    queries: [...queries.keys()],
    schemaId: schemaId(tables),
    tables: Object.keys(tables).map((name): TableInfo => {
      const table = tableIn(moment, name);
      const indexes = Object.keys(tables[name]!.indexes).filter((index) => index !== 'primaryKey');
      const key = table.explain('primaryKey').order;
      return {
        name,
        key,
        ...(systemTable({ name, primaryKey: key }) && { isSystem: true }),
        indexes: indexes.map((index) => {
          const { order, partial, kind } = table.explain(index);
          return { name: index, order, partial: partial || kind !== 'on' };
        }),
      };
    }),
  }));
};

/** The sizes of all tables after a batch, or at a time, and what the batch did. */
export const momentAnswer: Answer<'moment'> = async (inspected, parameters) => {
  const { source } = inspected;
  const time = parameters.count('time', undefined);
  const offset = time === undefined ? offsetAsked(inspected, parameters) : await offsetAt(source, time);
  const { tables } = source.stats();
  return readAt(source, offset, (moment) => ({
    ...boundsOf(source),
    offset,
    schemaId: schemaId(tables),
    ...(offset >= source.floor && { batch: batchLine(source.batch(offset)) }),
    sizes: sizesIn(moment, Object.keys(tables)),
  }));
};

/** Tables and indexes can be added and dropped while the page is open. */
function schemaId(tables: StoreStats['tables']): string {
  const names = Object.entries(tables).map(([name, { indexes }]) => [name, ...Object.keys(indexes)]);
  return createHash('sha256').update(JSON.stringify(names)).digest('base64url');
}

/** The offset of the last batch until a time; if that is no longer readable, the oldest state. */
async function offsetAt(source: Source, time: number): Promise<number> {
  try {
    const moment = await source.asOfAsync(new Date(time), { label: 'inspector' });
    moment.close();
    return moment.offset;
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'OffsetCompacted') return source.floor - 1;
    throw error;
  }
}
