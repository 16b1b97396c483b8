/** Sends a request to the JSON gateway of an etcd node, as an operator would. */
export async function askEtcd<A = unknown>(
  url: string,
  path: string,
  request: object = {},
  headers: Readonly<Record<string, string>> = {},
): Promise<A> {
  const response = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(request), headers });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
  return JSON.parse(text) as A;
}
