// Replaces folder-codec.ts in browsers, where Avro does not run and no node has a folder.

export const folderCodec = undefined;
