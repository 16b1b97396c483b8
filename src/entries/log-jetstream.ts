export { jetstreamLog, type JetStreamLogOptions } from '../log/jetstream/jetstream-log.js';
export type { JetStreamOptions } from '../log/jetstream/jetstream-options.js';
export type { NatsOptions } from '../log/jetstream/nats-client.js';
export type { SharedLogOptions, SharedLogPlan, Writers } from '../log/blocks/shared-log.js';
