export { sharedLog, type SharedLogOptions, type SharedLogPlan, type Writers } from '../storage/blocks/shared-log.js';
export type {
  BlockRange,
  BlockStore,
  BlockTransaction,
  ExpectedBlock,
  IdleCall,
  Slice,
} from '../storage/blocks/block-store.js';
