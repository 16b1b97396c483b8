export { toCloudEvents, type CloudEvent } from '../tools/formats/cloud-events.js';
export { toKafkaConnect, type KafkaConnectOptions, type KafkaMessage } from '../tools/formats/connect-records.js';
export { toDebezium, type DebeziumChange } from '../tools/formats/debezium.js';
export type { FormatInput, FormatOptions } from '../tools/formats/format-input.js';
