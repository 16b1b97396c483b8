import { withoutRecording } from '../../../core/facade.js';
import { recordedCommand } from '../../../store/facade.js';
import { offsetAsked, tableName, type Answer, type Inspected } from '../inspected.js';
import { RequestProblem, type RequestParameters } from '../request-parameters.js';
import { cutText, entriesOf, keyFromText, textOf } from '../shown.js';
import { batchAt, readAt, tableIn } from '../source.js';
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

/** The result of a query, a field of a row, an event of a batch, or else what a batch says about itself. */
async function valueAsked(inspected: Inspected, parameters: RequestParameters): Promise<unknown> {
  const { source } = inspected;
  const offset = offsetAsked(inspected, parameters);
  if (parameters.flag('name'))
    return readAt(source, offset, (moment) => textOf(queryAsked(inspected, parameters)(moment) ?? null));
  if (parameters.flag('table')) {
    const name = tableName(inspected, parameters);
    const parts = keyFromText(parameters.required('key'));
    return readAt(source, offset, (moment) => {
      const table = tableIn(moment, name);
      return entriesOf(table.get(keyArgument(table, parts)) ?? {})[parameters.count('field', 0)]?.[1];
    });
  }
  const batch = await batchAt(source, offset);
  const event = parameters.count('event', undefined);
  if (event !== undefined) return batch.events[event]?.data;
  return { id: batch.id, meta: withoutRecording(batch.meta), command: recordedCommand(batch) };
}
