export { jetstreamLog, type JetStreamLogOptions } from '../storage/jetstream/jetstream-log.js';
export type { JetStreamOptions } from '../storage/jetstream/jetstream-options.js';
export type { NatsOptions } from '../storage/jetstream/nats-client.js';
export type { SharedLogOptions, SharedLogPlan, Writers } from '../storage/blocks/shared-log.js';
