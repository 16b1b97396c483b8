// What a program with streams in its state exports for `--definitions`.
export { events, projections, tables } from './task-store.js';
export const streamsAsState = ['cart-'];

export const modulePath = import.meta.filename;
