import type { Hosting } from '../../../tenants/hosting.js';
import { closedError } from '../http/problems.js';
import type { ReadStore } from '../reads/read-as.js';
import type { StoreAuthenticator } from './store-authenticator.js';
import { isStoreMissing } from './store-problems.js';
import type { StoreRoutes } from './store-routes.js';

/** Reads the store that `storeOf` chooses, as for a request. One that another process owns opens here as a guest. */
export function storeReader(hosting: Hosting, authenticator: StoreAuthenticator, local: StoreRoutes): ReadStore {
  return async (user, { store, method = 'GET', url = 'http://localhost/', headers = new Headers() }, read) => {
    const { store: name } = await authenticator.loginAs(user, { method, url, headers }, store);
    const reach = (create: boolean) => hosting.reach(name, { create, forwarding: 'never' });
    const place = await reach(false).catch(async (error: unknown) => {
      if (isStoreMissing(error) && (await authenticator.mayCreate(name, user))) return reach(true);
      throw error;
    });
    if ('address' in place) throw closedError();
    try {
      return await read(local.readPartsOf(place));
    } finally {
      place.release();
    }
  };
}
