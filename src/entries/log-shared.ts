export { sharedLog, type SharedLogOptions, type SharedLogPlan, type Writers } from '../log/blocks/shared-log.js';
export type {
  BlockRange,
  BlockStore,
  BlockTransaction,
  ExpectedBlock,
  IdleCall,
  Slice,
} from '../log/blocks/block-store.js';
