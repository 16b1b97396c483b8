import { MemoirError, type Tables } from '../../core/facade.js';
import type { Query } from '../../query/facade.js';
import type { ConnectOptions } from './client-types.js';

const isFunction = (value: unknown): boolean => typeof value === 'function';
const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

/** Each option with what it must be, and the test of that. */
const OPTIONS: Readonly<Record<string, readonly [string, (value: unknown) => boolean]>> = {
  url: ['a string or a URL', (url) => typeof url === 'string' || url instanceof URL],
  tables: ['an object of tables by name', isObject],
  user: ['an object with an id', (user) => isObject(user) && ['string', 'number'].includes(typeof user['id'])],
  commands: ['an object of commands by name', isObject],
  headers: ['an object, or a function that returns one', (headers) => isObject(headers) || isFunction(headers)],
  fetch: ['a function', isFunction],
  storage: ['a name', (name) => typeof name === 'string'],
  store: ['a name', (name) => typeof name === 'string' && /^[^\p{Cc}\p{Cs}]+$/u.test(name)],
  keepRefused: ['true or false', (keeps) => typeof keeps === 'boolean'],
  lingerMs: ['a number of milliseconds', (ms) => typeof ms === 'number' && ms >= 0 && ms < 2 ** 31],
  onUnassigned: ['a function', isFunction],
  onError: ['a function', isFunction],
};

/** @throws `OptionInvalid` */
export function checkConnectOptions(options: ConnectOptions<Tables, unknown>): void {
  const given = Object.entries({ ...options }).filter(([, value]) => value !== undefined);
  for (const [path, value] of new Map([['url', undefined], ['tables', undefined], ['user', undefined], ...given] as [
    string,
    unknown,
  ][])) {
    if (path === 'mode')
      throw new MemoirError(
        'OptionInvalid',
        'connect has no option mode: remove it, because every check is always on',
        {
          path,
        },
      );
    if (!Object.hasOwn(OPTIONS, path))
      throw new MemoirError('OptionInvalid', `connect has no option ${path}: use ${Object.keys(OPTIONS).join(', ')}`, {
        path,
      });
    const [expected, isValid] = OPTIONS[path]!;
    if (!isValid(value)) throw new MemoirError('OptionInvalid', `${path} must be ${expected}`, { path });
  }
}

/** @throws `OptionInvalid` */
export function checkQuery(query: Query<unknown, never>): Query {
  if (typeof query === 'function' && 'page' in query) return query as Query;
  throw new MemoirError('OptionInvalid', 'a client needs a query of memoir/query, with the values of its parameters');
}
