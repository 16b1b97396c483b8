export { eventsOf, type EventsOf } from '../tools/fp/events-of.js';
export { openStoreTask } from '../tools/fp/open-store-task.js';
export { runTask } from '../tools/fp/run-task.js';
export { transactAsyncTask, transactTask } from '../tools/fp/transact-task.js';
export { tryTransact, type Transacted } from '../tools/fp/try-transact.js';
