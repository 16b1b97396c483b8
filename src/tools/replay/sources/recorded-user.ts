import { cloneData } from '../../../codecs/values/plain-data.js';
import type { RecordedCommand } from '../../../features/recorded-commands/recorded-command.js';
import { CannotRerun } from './command-source.js';

/** The field name that is reported when a handler copies the whole user. */
const ALL_FIELDS = '*';

/**
 * @param isPartial true if the user had more fields than the record
 * @throws `CannotRerun` if the handler read a field that the record lacks, whether it then returned or threw
 */
export function withRecordedUser(
  { name, user }: RecordedCommand,
  isPartial: boolean,
  run: (user: RecordedCommand['user']) => unknown,
): unknown {
  const missing: string[] = [];
  const note = (target: object, field: string | symbol): object => {
    // `JSON.stringify` asks every object for `toJSON`.
    if (typeof field === 'string' && !(field in target) && field !== 'toJSON') missing.push(field);
    return target;
  };
  const watched = new Proxy(cloneData(user), {
    get: (target, field): unknown => Reflect.get(note(target, field), field),
    has: (target, field) => field in note(target, field),
    getOwnPropertyDescriptor: (target, field) => Reflect.getOwnPropertyDescriptor(note(target, field), field),
    ownKeys: (target) => Reflect.ownKeys(isPartial ? note(target, ALL_FIELDS) : target),
  });
  try {
    const value = run(watched);
    if (missing.length === 0 || value instanceof Promise) return value;
  } catch (error) {
    // `structuredClone` refuses a proxy.
    if ((error as Partial<Error> | undefined)?.name === 'DataCloneError') missing.push(ALL_FIELDS);
    if (missing.length === 0) throw error;
  }
  throw new CannotRerun({ name, reason: 'user', field: missing[0]! });
}
