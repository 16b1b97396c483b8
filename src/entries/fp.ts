export { tryTransact, type Transacted } from '../fp/try-transact.js';
