import type { App } from './app.ts';

/** Your subscriptions. They end when the store closes, and the next release gets what is not acknowledged. */
export function startSubscriptions(_app: App): void {}

// For example, a search index: see node_modules/memoir/docs/changes/subscribe.md.
//   import { handleMessages } from 'memoir';
//   export function startSubscriptions({ store }: App): void {
//     store
//       .changes({ name: 'search', initial: true, tables: ['tasks'] })
//       .pipe(
//         handleMessages(async (message) => {
//           if (message.marker === 'reset') await search.clear();
//           for (const { key, after } of message.changes) await (after ? search.put(after) : search.delete(key));
//         }),
//       )
//       .subscribe();
//   }
