import type { openApp } from './app.ts';

type App = Awaited<ReturnType<typeof openApp>>;

/** Your subscriptions. Every node starts them, and they end when it closes. */
export function startSubscriptions(_node: App['node']): void {}

// For example, a search index: see node_modules/memoir/docs/changes/subscribe.md. Also add
// `export const subscriptions = ['search'];` to definitions/schema.ts, so that one node delivers at a time.
//   import { handleMessages } from 'memoir';
//   import { onError } from './app.ts';
//   export function startSubscriptions({ store }: App['node']): void {
//     store
//       .changes({ name: 'search', initial: true, tables: ['tasks'] })
//       .pipe(
//         handleMessages(
//           async (message) => {
//             if (message.marker === 'reset') await search.clear();
//             for (const { key, after } of message.changes) await (after ? search.put(after) : search.delete(key));
//           },
//           { onError },
//         ),
//       )
//       .subscribe();
//   }
