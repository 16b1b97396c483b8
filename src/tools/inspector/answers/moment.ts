import { createHash } from 'node:crypto';

import { MemoirError, systemTable } from '../../../core/facade.js';
import type { StoreStats } from '../../../store/facade.js';
import type { TableInfo } from '../answers.js';
import { boundsOf, offsetAsked, type Answer } from '../inspected.js';
import { batchAt, oldestBatch, readAt, sizesIn, tableIn, type Source } from '../source.js';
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

/** What the batch at an offset or a time did, and the sizes of the tables after it. */
export const momentAnswer: Answer<'moment'> = async (inspected, parameters) => {
  const { source } = inspected;
  const time = parameters.count('time', undefined);
  const offset = time === undefined ? offsetAsked(inspected, parameters) : await offsetAt(source, time);
  const { tables, history } = source.stats();
  // For a state that is not in memory, count only the table being viewed: each other one would have to be loaded.
  const counted = Object.keys(tables).filter((name) => offset >= history.from || name === parameters.text('table'));
  const sizes = await readAt(source, offset, (moment) => sizesIn(moment, counted));
  return {
    ...boundsOf(source),
    offset,
    schemaId: schemaId(tables),
    ...(offset >= oldestBatch(source) && { batch: batchLine(await batchAt(source, offset)) }),
    sizes,
  };
};

/** A hash of all table and index names, by which an open page notices that some were added or dropped. */
function schemaId(tables: StoreStats['tables']): string {
  const names = Object.entries(tables).map(([name, { indexes }]) => [name, ...Object.keys(indexes)]);
  return createHash('sha256').update(JSON.stringify(names)).digest('base64url');
}

/** The offset of the last batch until a time; if that is no longer readable, the oldest state. */
async function offsetAt(source: Source, time: number): Promise<number> {
  try {
    return await readAt(source, new Date(time), ({ offset }) => offset);
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'OffsetCompacted') return oldestBatch(source) - 1;
    throw error;
  }
}
