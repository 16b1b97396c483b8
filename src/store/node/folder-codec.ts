// The package imports this file as `#folder-codec`, which is folder-codec-absent.ts in browsers.

import { avro } from '../../codecs/avro/avro-codec.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';

export const folderCodec: ByteCodec | undefined = avro;
