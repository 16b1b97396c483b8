export { avro } from '../codecs/avro/avro-codec.js';
export { fromAvsc, type FromAvscOptions } from '../codecs/avro/from-avsc.js';
