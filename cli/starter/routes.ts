import type { ServerRoutes } from 'memoir/server/node';

import type { App } from './app.ts';

/** Your own routes. They have no login, so check the caller. A deploy waits up to five seconds for a running one. */
export function createRoutes(_app: App): ServerRoutes {
  return (_request, _response, next) => next();
}

// For example, a webhook, which runs the command `ship` from the example in schema.ts. `store.run` remembers the
// sender's `id` for a week, so a retry does not run it again. `handler.run` would forget the id after six minutes.
//   export function createRoutes({ store }: App): ServerRoutes {
//     return async (request, response, next) => {
//       if (request.method !== 'POST' || request.url !== '/hooks/paid') return next();
//       const { id, customer } = await verifyPayment(request);
//       await store.run('ship', customer, { id });
//       response.end();
//     };
//   }
