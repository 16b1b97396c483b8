import type { IncomingMessage } from 'node:http';

import { MemoirError } from '../../core/facade.js';
import type { Stores } from '../../tenants/stores-types.js';
import { HOSTING } from '../../tenants/hosting.js';
import type { Source } from './source.js';

/** Gets the store of a request, and keeps it open until `release`. When `signal` aborts, release it soon. */
export type StoreAccess = (request: IncomingMessage) => Promise<{
  readonly store: Source;
  readonly name?: string;
  readonly signal?: AbortSignal;
  release?(): void;
}>;

/** @param given a store, or many @param name the option `store` @throws `OptionInvalid` */
export function storeAccess(
  given: object,
  name: string | ((request: IncomingMessage) => string) | undefined,
): StoreAccess {
  const isMany = HOSTING in given;
  if (!isMany && name === undefined) return () => Promise.resolve({ store: given as Source });
  if (isMany && (typeof name === 'string' || typeof name === 'function'))
    return (request) => (given as unknown as Stores<Source>).hold(typeof name === 'string' ? name : name(request));
  const message = isMany
    ? 'an inspector of many stores needs the option store: a name, or a function of the request'
    : 'the option store is only for the result of openStores';
  throw new MemoirError('OptionInvalid', message, { path: 'store' });
}
