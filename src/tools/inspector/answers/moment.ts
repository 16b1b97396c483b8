import { createHash } from 'node:crypto';

import { MemoirError, schemaText, systemTable } from '../../../core/facade.js';
import { internalsOf, PAST, SETUP, timeOf, type StoreStats } from '../../../store/facade.js';
import type { TableInfo } from '../answers.js';
import { boundsOf, offsetAsked, type Answer, type Inspected } from '../inspected.js';
import { RequestProblem } from '../request-parameters.js';
import { batchAt, boundaryOf, readAt, sizesIn, tableIn, type Moment, type Source } from '../source.js';
import { batchLine } from './batches.js';

/** The tables with their keys and indexes, and the queries. */
export const schemaAnswer: Answer<'schema'> = async (inspected) => {
  const { source, title, canUndo, queries, sql } = inspected;
  const { tables } = source.stats();
  const projections = internalsOf(source)[SETUP]?.().projections() ?? [];
  const described = Object.entries(tables).map(async ([name, { indexes }]) => {
    // A projection that is not built has to be folded, which takes no time for the first state.
    const offset = boundaryOf(source, name) === Infinity && source.retainedFrom === 1 ? 0 : source.head;
    const info = await readAt(source, offset, (moment) => tableInfo(moment, name, Object.keys(indexes)));
    const projection = projections.find((one) => one.tables.includes(name));
    return { ...info, ...(projection !== undefined && { projection }) };
  });
  return {
    title,
    canUndo,
    hasSql: sql !== undefined,
    queries: [...queries.keys()],
    schemaId: schemaId(inspected, tables),
    tables: await Promise.all(described),
  };
};

function tableInfo(moment: Moment, name: string, indexes: readonly string[]): TableInfo {
  const table = tableIn(moment, name);
  const key = table.explain('primaryKey').order;
  const secondary = indexes.filter((index) => index !== 'primaryKey');
  return {
    name,
    key,
    ...(systemTable({ name, primaryKey: key }) && { isSystem: true }),
    indexes: secondary.map((index) => {
      const { order, partial, kind } = table.explain(index);
      return { name: index, order, partial: partial || kind !== 'on' };
    }),
  };
}

/** What the batch at an offset or a time did, and the sizes of the tables after it. */
export const momentAnswer: Answer<'moment'> = async (inspected, parameters) => {
  const { source } = inspected;
  const text = parameters.text('time');
  const time = text === undefined ? undefined : timeOf(text, parameters.text('zone'));
  if (Number.isNaN(time))
    throw new RequestProblem(
      400,
      `${text} is no time: enter the number of a batch, or a time such as 2026-03-01 10:30`,
    );
  const offset = time === undefined ? offsetAsked(inspected, parameters) : await offsetAt(source, time);
  const { tables, history } = source.stats();
  // Of the tables that would have to be loaded or folded, count only the one being viewed.
  const isInMemory = (name: string): boolean => offset >= Math.max(history.from, boundaryOf(source, name));
  const counted = Object.keys(tables).filter((name) => isInMemory(name) || name === parameters.text('table'));
  const sizes = await readAt(source, offset, (moment) => sizesIn(moment, counted));
  return {
    ...boundsOf(source),
    offset,
    ...(time !== undefined && { batchesAtTime: offset - (await offsetAt(source, time - 1)) }),
    schemaId: schemaId(inspected, tables),
    ...(offset >= source.retainedFrom && { batch: batchLine(await batchAt(source, offset)) }),
    sizes,
    hidden: internalsOf(source)[PAST]?.().newerNames() ?? [],
  };
};

/** A hash of the definitions, by which an open page notices a deploy. All processes of a release have the same hash. */
function schemaId({ source, queries }: Inspected, tables: StoreStats['tables']): string {
  const names = Object.entries(tables).map(([name, { indexes }]) => [name, ...Object.keys(indexes)]);
  // A user's wrapper of a store has no schema.
  const schema = internalsOf(source)[SETUP]?.().schema;
  const definitions = [names, schema && schemaText(schema), [...queries].map(String)];
  return createHash('sha256').update(JSON.stringify(definitions)).digest('base64url');
}

/** The offset of the last batch until a time; if that is no longer readable, the oldest state. */
async function offsetAt(source: Source, time: number): Promise<number> {
  try {
    return await readAt(source, new Date(time), ({ offset }) => offset);
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'OffsetCompacted') return source.retainedFrom - 1;
    throw error;
  }
}
