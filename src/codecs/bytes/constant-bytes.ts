/**
 * Returns code for generated functions that appends constant bytes to the `ByteWriter` in `to`, four at a time. It uses
 * the variables `at` and `view`. The code may overwrite up to three bytes past the end.
 */
export function codeOfBytes(bytes: Uint8Array): string {
  const reserve = `to.reserve(${(bytes.length + 3) & ~3}); view = to.view; at = to.at;`;
  return `${reserve} ${codeOfWords(bytes, 'view', 'at')} to.at = at + ${bytes.length};`;
}

/** Like `codeOfBytes`, for a `DataView` that has enough room. `view` and `at` are names of variables. */
export function codeOfWords(bytes: Uint8Array, view: string, at: string): string {
  const padded = new Uint8Array((bytes.length + 3) & ~3);
  padded.set(bytes);
  const words = new DataView(padded.buffer);
  let code = '';
  for (let i = 0; i < padded.length; i += 4)
    code += `${view}.setInt32(${at} + ${i}, ${words.getInt32(i, true)}, true);`;
  return code;
}
