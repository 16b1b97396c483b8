import type { ServerRoutes } from 'memoir/server/node';

import type { App } from './app.ts';

/** Your own routes. They have no login, so check the caller. A deploy waits up to five seconds for a running one. */
export function createRoutes(_app: App): ServerRoutes {
  return (_request, _response, next) => next();
}

// For example, a webhook. With the sender's `id`, a prompt retry runs the command only once.
//   export function createRoutes({ handler }: App): ServerRoutes {
//     return async (request, response, next) => {
//       if (request.method !== 'POST' || request.url !== '/hooks/paid') return next();
//       const { id, customer } = await verifyPayment(request);
//       await handler.run('add', { title: 'Ship the order' }, { user: { id: customer }, id });
//       response.end();
//     };
//   }
