export { eitherDecider, tryDecideOn, type EitherDecider } from '../tools/fp/either-decider.js';
export { eitherHandler } from '../tools/fp/either-handler.js';
export { eventsOf, type EventsOf } from '../tools/fp/events-of.js';
export { consumeTasks, effectTask } from '../tools/fp/handler-tasks.js';
export { openStoreTask } from '../tools/fp/open-store-task.js';
export { runTask } from '../tools/fp/run-task.js';
export { transactAsyncTask, transactTask } from '../tools/fp/transact-task.js';
export { tryTransact, type Transacted } from '../tools/fp/try-transact.js';
