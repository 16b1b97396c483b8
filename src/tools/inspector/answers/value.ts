import { withoutRecording } from '../../../core/facade.js';
import { recordedCommand } from '../../../store/facade.js';
import { offsetAsked, tableName, type Answer, type Inspected } from '../inspected.js';
import { RequestProblem, type RequestParameters } from '../request-parameters.js';
import { cutText, differences, entriesOf, keyFromText, keyToText, textOf } from '../shown.js';
import { batchAt, readAt, tableIn, type Row } from '../source.js';
import { queryAsked } from './query.js';
import { keyArgument } from './rows.js';

/** The maximum number of characters of a long value in an answer. */
const TEXT_MAX = 100_000;

/** A value that other answers cut, as text, starting at the character `from`. */
export const valueAnswer: Answer<'value'> = async (inspected, parameters) => {
  const value = await valueAsked(inspected, parameters);
  if (value === undefined) throw new RequestProblem(404, 'there is no such value');
  const text = textOf(value);
  return { text: cutText(text.slice(parameters.count('from', 0)), TEXT_MAX), length: text.length };
};

/** The result of a query, a changed value, a field of a row, an event, or else what a batch says about itself. */
async function valueAsked(inspected: Inspected, parameters: RequestParameters): Promise<unknown> {
  const { source } = inspected;
  const offset = offsetAsked(inspected, parameters);
  if (parameters.flag('name'))
    return readAt(source, offset, (moment) => textOf(queryAsked(inspected, parameters)(moment) ?? null));
  if (parameters.flag('side')) return changedValue(inspected, parameters, offset);
  if (parameters.flag('table'))
    return entriesOf((await rowAsked(inspected, parameters, offset)) ?? {})[parameters.count('field', 0)]?.[1];
  const batch = await batchAt(source, offset);
  const event = parameters.count('event', undefined);
  if (event !== undefined) return batch.events[event]?.data;
  return { id: batch.id, meta: withoutRecording(batch.meta), command: recordedCommand(batch) };
}

/** One side of a difference. A batch shows its changes as recorded, while a row's history may be recomputed. */
async function changedValue(inspected: Inspected, parameters: RequestParameters, offset: number): Promise<unknown> {
  const change = parameters.flag('recorded')
    ? (await batchAt(inspected.source, offset)).changes.find(
        ({ table, key }) => table === parameters.text('table') && keyToText(key) === parameters.text('key'),
      )
    : {
        before: await rowAsked(inspected, parameters, offset - 1),
        after: await rowAsked(inspected, parameters, offset),
      };
  const [, before, after] = [...differences(change?.before, change?.after)][parameters.count('field', 0)] ?? [];
  return parameters.text('side') === 'before' ? before : after;
}

function rowAsked(inspected: Inspected, parameters: RequestParameters, offset: number): Promise<Row | undefined> {
  const name = tableName(inspected, parameters);
  const parts = keyFromText(parameters.required('key'));
  return readAt(inspected.source, offset, (moment) => {
    const table = tableIn(moment, name);
    return table.get(keyArgument(table, parts));
  });
}
