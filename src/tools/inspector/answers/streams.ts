import { internalsOf, PAST } from '../../../store/facade.js';
import type { ShownRow, StreamEventLine } from '../answers.js';
import { eventTypeAsked, offsetAsked, type Answer } from '../inspected.js';
import { RequestProblem } from '../request-parameters.js';
import { CELL, shown, shownFields } from '../shown.js';
import type { Source } from '../source.js';
import { WorkLimit } from '../work-limit.js';

/** The maximum number of streams or events in an answer. */
const ITEMS_MAX = 200;

/** The streams whose names contain a text, in the store's own order: sorting millions would block the program. */
export const streamsAnswer: Answer<'streams'> = async ({ source }, parameters) => {
  const heads = await streamHeads(source);
  const offset = parameters.count('at', undefined);
  const text = parameters.text('where')?.toLowerCase() ?? '';
  const from = parameters.count('after', 0);
  const limit = parameters.count('limit', 100, ITEMS_MAX);
  const rows: ShownRow[] = [];
  const found = { offset: offset ?? source.head, size: heads.size, rows };
  let work: WorkLimit | undefined;
  let index = -1;
  for (const [stream, head] of heads) {
    if (++index < from) continue;
    work ??= new WorkLimit();
    if (rows.length === limit || !(await work.goOn())) return { ...found, searched: index - from, next: String(index) };
    if (!stream.toLowerCase().includes(text)) continue;
    const { last, floor } = offset === undefined ? { last: head, floor: 1 } : await openAt(source, stream, offset);
    // Without a readable event, the length at that moment is unknown.
    const events = last < floor ? undefined : last;
    if (last > 0) rows.push({ key: stream, fields: shownFields({ stream, events }, CELL) });
  }
  return { ...found, searched: index + 1 - from };
};

/** The newest events of a stream at an offset that are before a position, after another offset, and of a type. */
export const eventsAnswer: Answer<'events'> = async (inspected, parameters) => {
  const { source } = inspected;
  const name = parameters.required('stream');
  const wanted = eventTypeAsked(inspected, parameters);
  const after = parameters.count('after', 0);
  const limit = parameters.count('limit', 100, ITEMS_MAX);
  if (!(await streamHeads(source)).has(name)) return { items: [] };
  const before = parameters.count('before', Infinity);
  const { stream, last, floor } = await openAt(source, name, offsetAsked(inspected, parameters), before);
  const items: StreamEventLine[] = [];
  const work = new WorkLimit();
  // A shared log loads the whole stream for a range that has an old event, so the range is as short as possible.
  const range = { from: floor, to: last, reverse: true, limit: wanted === undefined ? limit + 1 : Infinity };
  for await (const { position, offset, at, type, data } of stream.read(range)) {
    if (offset <= after) return { items };
    if (items.length === limit) return { items, next: position + 1 };
    if (wanted === undefined || type === wanted) items.push({ position, offset, at, type, data: shown(data, CELL) });
    if (!(await work.goOn())) return { items, next: position };
  }
  return { items, isTruncated: floor > 1 };
};

async function streamHeads(source: Source): Promise<ReadonlyMap<string, number>> {
  const heads = await internalsOf(source)[PAST]?.().streamHeads();
  if (heads === undefined) throw new RequestProblem(400, 'to show streams, pass the store itself, not a wrapper');
  return heads;
}

/** Opens a stream, and finds its last position that is at or before an offset, and before a position. */
async function openAt(source: Source, name: string, offset: number, before = Infinity) {
  const stream = source.stream(name);
  const floor = await stream.floor;
  let last = floor - 1;
  let end = Math.min(before, stream.head + 1);
  // The search begins with the newest event, which is usually the answer, and in memory.
  for (let from = end - 1; end - last > 1; from = Math.floor((last + end) / 2)) {
    const [event] = await Array.fromAsync(stream.read({ from, limit: 1 }));
    if (event === undefined || event.offset > offset) end = from;
    else last = from;
  }
  return { stream, floor, last };
}
