export async function collect<A>(items: AsyncIterable<A>): Promise<A[]> {
  const list: A[] = [];
  for await (const item of items) list.push(item);
  return list;
}

export async function concat(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const list = await collect(chunks);
  return Uint8Array.from(list.flatMap((chunk) => [...chunk]));
}
