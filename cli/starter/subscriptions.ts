import type { App } from './app.js';

/** Your subscriptions. They end when the store closes, and the next release gets what is not acknowledged. */
export function startSubscriptions(_app: App): void {}

// For example, a search index: see node_modules/memoir/docs/changes/subscriptions.md.
//   import { concatMap, retry } from 'rxjs';
//   export function startSubscriptions({ store }: App): void {
//     store
//       .changes({ name: 'search', initial: true, tables: ['tasks'] })
//       .pipe(
//         concatMap(async (message) => {
//           if (message.marker === 'reset') await search.clear();
//           for (const { key, after } of message.changes) await (after ? search.put(after) : search.delete(key));
//           message.ack();
//         }),
//         retry({ delay: 1000 }),
//       )
//       .subscribe();
//   }
