// Internal code of the command line that needs Avro. It can change in any release.
export { pathOfOverflow } from '../codecs/avro/overflow.js';
export { AvroObject, LogicalValue, schemaReader } from '../codecs/avro/schema-reader.js';
export { beginBlock, containerHead, MAGIC, SYNC_BYTES } from '../codecs/bytes/avro-container.js';
export { ByteReader } from '../codecs/bytes/byte-reader.js';
export { ByteWriter, LONG_BYTES_MAX } from '../codecs/bytes/byte-writer.js';
export { ValueError } from '../codecs/bytes/value-error.js';
export { eventNamespace, tableNamespace } from '../codecs/schema/store-schema.js';
export { matchesShape } from '../codecs/shapes/union-branch.js';
export { isPlainObject } from '../codecs/values/plain-data.js';
export { firstNeededBatch, laggingConsumers } from '../storage/file/compaction/first-needed.js';
export { unknownSnapshotFormat } from '../storage/file/repair/unknown-files.js';
