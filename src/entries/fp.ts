export { openStoreTask } from '../fp/open-store-task.js';
export { runTask } from '../fp/run-task.js';
export { transactAsyncTask, transactTask } from '../fp/transact-task.js';
export { tryTransact, type Transacted } from '../fp/try-transact.js';
