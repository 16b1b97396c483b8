export { sharedLog, type SharedLogOptions, type SharedLogPlan, type Writers } from './log/blocks/shared-log.js';
export type { BlockRange, BlockStore, ExpectedBlock } from './log/blocks/block-store.js';
