import { binarySearch } from '../../../core/facade.js';
import { internalsOf, PAST, type AnyStream } from '../../../store/facade.js';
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
  const { stream, last, floor } = await openAt(source, name, offsetAsked(inspected, parameters), { before, after });
  const items: StreamEventLine[] = [];
  const work = new WorkLimit();
  for (const { position, offset, at, type, data } of stream.read({ from: floor, to: last, reverse: true })) {
    if (offset <= after) return { items };
    if (items.length === limit) return { items, next: position + 1 };
    if (wanted === undefined || type === wanted) items.push({ position, offset, at, type, data: shown(data, CELL) });
    // During a pause, the next events can leave the memory. Reading `floor` can take milliseconds.
    if (!(await work.goOn()) || (work.hasPaused && stream.floor > floor)) return { items, next: position };
  }
  // A shared log may have older events than those in memory.
  return floor > 1 && last >= floor ? { items, next: floor } : { items, isTruncated: floor > 1 };
};

async function streamHeads(source: Source): Promise<ReadonlyMap<string, number>> {
  const heads = await internalsOf(source)[PAST]?.().streamHeads?.();
  if (heads === undefined) throw new RequestProblem(400, 'to show streams, pass the store itself, not a wrapper');
  return heads;
}

/** Opens a stream, and finds its last position at an offset. It loads old events only if memory has none that fit. */
async function openAt(source: Source, name: string, offset: number, { before = Infinity, after = 0 } = {}) {
  const search = (stream: AnyStream) => {
    const { floor, head } = stream;
    const isLater = (from: number): boolean => {
      const [event] = stream.read({ from, limit: 1 });
      return event === undefined || event.offset > offset;
    };
    return { stream, floor, last: binarySearch(floor, Math.min(before, head + 1), isLater) - 1 };
  };
  const recent = search(source.stream(name));
  const isEnough = recent.floor === 1 || recent.last >= recent.floor || after >= source.floor;
  return isEnough ? recent : search(await source.streamAsync(name));
}
